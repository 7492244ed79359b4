"use strict";
// How terms, roles and message types look. Each has its own colour and its own shape or text, so
// that the pictures can be read without colours.
(() => {
  const numbers = new Map();
  // termNumber finds the number of a term or ballot in its text: "term 3", "ballot 2.1".
  play.termNumber = (term) => {
    if (!numbers.has(term)) numbers.set(term, (/\d+(\.\d+)?/.exec(term || "") || ["0"])[0]);
    return numbers.get(term);
  };
  play.termColour = (term) => {
    if (!play.shows("terms")) return play.colour("term-1");
    const number = Math.floor(Number(play.termNumber(String(term))));
    return number ? play.colour(`term-${number % 5}`) : play.colour("ground");
  };

  const shapes = [
    (pen, x, y, r, s) => pen.circle(x, y, r, s),
    (pen, x, y, r, s) => pen.box(x - r * 0.9, y - r * 0.9, r * 1.8, r * 1.8, s),
    (pen, x, y, r, s) => pen.line([[x, y - r * 1.2], [x + r * 1.2, y], [x, y + r * 1.2], [x - r * 1.2, y], [x, y - r * 1.2]], s),
    (pen, x, y, r, s) => pen.line([[x, y - r * 1.15], [x + r * 1.15, y + r * 0.85], [x - r * 1.15, y + r * 0.85], [x, y - r * 1.15]], s),
  ];
  const isReply = (legend, name) => name === "Reply" || (legend.replies || []).includes(name);

  const clientTypes = ["Request", "Reply"], firstClientStyle = 4; // their positions in Raft and Paxos
  /**
   * Returns the number of a message type's colour and shape. Client messages look the same in every protocol.
   * @type {(types: string[], name: string) => number}
   */
  function styleNumber(types, name) {
    if (clientTypes.includes(name)) return firstClientStyle + clientTypes.indexOf(name);
    const others = types.filter((type) => !clientTypes.includes(type));
    const position = others.includes(name) ? others.indexOf(name) : others.length;
    const hasClients = others.length < types.length;
    return hasClients && position >= firstClientStyle ? position + clientTypes.length : position;
  }

  // message returns the style of a message type in a run. Replies are hollow: those to clients, which all
  // protocols have, and those in the legend. After seven types, the colours come again with other shapes.
  play.message = (run, name) => {
    const { messages, legend } = run.recording, i = styleNumber(messages, name);
    const hollow = isReply(legend, name);
    return { colour: play.colour(`message-${i % 7}`), draw: shapes[i % shapes.length], hollow };
  };

  // A refusal of any type is a stop sign with a bar. A cross would look like a lost message.
  const octagon = Array.from({ length: 9 }, (_, i) => [Math.cos((i + 0.5) * Math.PI / 4), Math.sin((i + 0.5) * Math.PI / 4)]);
  function drawRefusal(pen, x, y, r) {
    pen.line(octagon.map(([dx, dy]) => [x + dx * r, y + dy * r]), { fill: play.colour("bad"), stroke: play.colour("paper"), width: 1 });
    pen.box(x - r * 0.6, y - r * 0.2, r * 1.2, r * 0.4, { fill: play.colour("paper") });
  }

  // messageKinds returns the entries of a legend for some messages. The refusal comes first, and names the types
  // that only refuse, such as Nack. An entry's distance is zero if one of its messages is in flight between start and end.
  play.messageKinds = ({ messages: types, legend }, messages, start = 0, end = Infinity) => {
    const distances = new Map(), refusals = new Map();
    for (const m of messages) {
      const nearest = m.refusal ? refusals : distances, distance = Math.max((m.sent ?? start) - end, start - (m.end ?? start), 0);
      nearest.set(m.name, Math.min(nearest.get(m.name) ?? Infinity, distance));
    }
    const kinds = types.filter((name) => distances.has(name)).map((name) => ({ name, text: name, distance: distances.get(name) }));
    if (!refusals.size) return kinds;
    const own = types.filter((name) => refusals.has(name) && !distances.has(name) && !isReply(legend, name));
    return [{ refusal: true, text: own.length ? `rejection (${own.join(", ")})` : "rejection", distance: Math.min(...refusals.values()) }, ...kinds];
  };

  play.drawMessage = (pen, run, { name, refusal }, x, y, r) => {
    if (refusal) {
      drawRefusal(pen, x, y, Math.max(r * 1.4, 5.5));
      return;
    }
    const m = play.message(run, name);
    m.draw(pen, x, y, r, { fill: m.hollow ? play.colour("paper") : m.colour, stroke: m.hollow ? m.colour : play.colour("paper"), width: m.hollow ? 2.5 : 1 });
  };

  // messageKey returns the key items for some entries of messageKinds.
  play.messageKey = (pen, run, kinds, size) => kinds.map((kind) => ({ ...kind, draw: (x, y) => play.drawMessage(pen, run, kind, x, y, size * 0.38) }));

  play.cross = (pen, x, y, r, s) => {
    pen.line([[x - r, y - r], [x + r, y + r]], s);
    pen.line([[x - r, y + r], [x + r, y - r]], s);
  };

  // Roles as in package node.
  play.role = { none: 0, follower: 1, candidate: 2, leader: 3 };
})();
