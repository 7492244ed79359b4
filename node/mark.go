package node

// Mark names a coverage point: a rare event, such as a split vote, that a sweep should reach. A
// handler passes the Mark to [Env.Note] when the event occurs, so that the sweep can report which
// cases it has exercised. Declare marks as constants.
type Mark string
