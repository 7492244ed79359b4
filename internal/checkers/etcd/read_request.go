package etcd

import (
	"errors"
	"fmt"
	"math"

	"quorumlab/internal/checkers/notation"
)

func (h *History) request(s *notation.Scanner, o *operation) {
	typed := false // Type distinguishes etcd's records from other formats that also have an Input field
	defer func() {
		if !typed && s.Err == nil {
			s.Err = errors.New("not an etcd operation: the Input field has no Type")
		}
	}()
	s.Object(func(name []byte) {
		switch string(name) {
		case "Type":
			typed = true
			switch name := string(s.Word()); name {
			case "range":
				o.kind = read
			case "txn":
				o.kind = txn
			case "leaseGrant":
				o.kind = grant
			case "leaseRevoke":
				o.kind = revoke
			case "compact":
				o.kind = compact
			case "defragment":
			default:
				s.Err = fmt.Errorf("field Type: invalid value %q; want range, txn, leaseGrant, leaseRevoke, defragment or compact", name)
			}
		case "LeaseGrant", "LeaseRevoke", "Compact":
			s.Object(func(name []byte) {
				if field := string(name); field == "LeaseID" || field == "Revision" {
					o.argument = s.Int()
				} else {
					h.skip(s, name)
				}
			})
		case "Range":
			if step := h.options(s, &o.argument); step != nil {
				h.steps = append(h.steps, *step)
				o.then = span{int32(len(h.steps)) - 1, int32(len(h.steps))}
			}
		case "Txn":
			s.Object(func(name []byte) {
				switch string(name) {
				case "Conditions":
					o.conditions.first = int32(len(h.conditions))
					s.List(func() { h.condition(s) })
					o.conditions.end = int32(len(h.conditions))
				case "OperationsOnSuccess":
					o.then = h.branch(s)
				case "OperationsOnFailure":
					o.otherwise = h.branch(s)
				default:
					h.skip(s, name)
				}
			})
		default:
			h.skip(s, name)
		}
	})
}

// options parses the options of a range request. It returns nil if the JSON value is null.
func (h *History) options(s *notation.Scanner, revision *int64) *step {
	var found *step
	s.Object(func(name []byte) {
		if found == nil {
			found = &step{}
		}
		switch string(name) {
		case "Start":
			found.key = h.text(s)
		case "End":
			found.value = h.text(s)
		case "Limit":
			found.limit = int32(min(max(s.Int(), 0), math.MaxInt32))
		case "KeysOnly":
			found.keysOnly = string(s.Raw()) == "true"
		case "Revision":
			*revision = s.Int()
		default:
			h.skip(s, name)
		}
	})
	return found
}

func (h *History) condition(s *notation.Scanner) {
	var c condition
	s.Object(func(name []byte) {
		switch string(name) {
		case "Key":
			c.key = h.text(s)
		case "ExpectedRevision":
			c.revision = s.Int()
		case "ExpectedVersion":
			c.version = s.Int()
		default:
			h.skip(s, name)
		}
	})
	h.conditions = append(h.conditions, c)
}

func (h *History) branch(s *notation.Scanner) span {
	first := int32(len(h.steps))
	s.List(func() {
		var parts [3]step // indexed by stepKind; the Type field selects one
		used := get
		s.Object(func(name []byte) {
			switch string(name) {
			case "Type":
				switch name := string(s.Word()); name {
				case "range-operation":
				case "put-operation":
					used = put
				case "delete-operation":
					used = remove
				default:
					s.Err = fmt.Errorf("field Type: invalid value %q; want range-operation, put-operation or delete-operation", name)
				}
			case "Range":
				var revision int64
				if options := h.options(s, &revision); options != nil {
					parts[get] = *options
				}
				if revision != 0 {
					h.drop("reads of a past revision inside a transaction cannot be checked")
				}
			case "Put":
				h.fields(s, &parts[put])
			case "Delete":
				h.fields(s, &parts[remove])
			default:
				h.skip(s, name)
			}
		})
		parts[used].kind = used
		h.steps = append(h.steps, parts[used])
	})
	return span{first, int32(len(h.steps))}
}

// fields parses the options of a put or delete request.
func (h *History) fields(s *notation.Scanner, into *step) {
	s.Object(func(name []byte) {
		switch string(name) {
		case "Key":
			into.key = h.text(s)
		case "Value":
			into.value = h.value(s)
		case "LeaseID":
			into.lease = s.Int()
		default:
			h.skip(s, name)
		}
	})
}
