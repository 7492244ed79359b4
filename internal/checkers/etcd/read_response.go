package etcd

import (
	"strings"

	"quorumlab/internal/checkers/notation"
)

func (h *History) response(s *notation.Scanner, o *operation) {
	persisted := int64(0)
	s.Object(func(name []byte) {
		switch string(name) {
		case "Revision":
			o.revision = s.Int()
		case "PersistedRevision":
			persisted = s.Int()
		case "Error":
			text := string(s.Word())
			o.unknown = o.unknown || text != "" && text != "null"
		case "Persisted", "PartialResponse":
			o.persisted = string(s.Raw()) == "true" || o.persisted
			o.unknown = o.unknown || o.persisted
		case "ClientError": // a definite error: the request had no effect
			switch text := string(s.Word()); {
			case strings.Contains(text, "compacted"):
				o.rejection = compacted
			case strings.Contains(text, "future rev"):
				o.rejection = future
			case text != "" && text != "null":
				o.rejection = otherRejection
			}
		case "Range":
			if r, any := h.result(s); any {
				h.results = append(h.results, r)
				o.results = span{int32(len(h.results)) - 1, int32(len(h.results))}
			}
		case "Txn":
			s.Object(func(name []byte) {
				switch string(name) {
				case "Failure":
					o.failed = string(s.Raw()) == "true"
				case "Results":
					first := int32(len(h.results))
					s.List(func() {
						r, _ := h.result(s)
						h.results = append(h.results, r)
					})
					o.results = span{first, int32(len(h.results))}
				default:
					s.Raw()
				}
			})
		default:
			s.Raw()
		}
	})
	if persisted > 0 {
		o.revision = persisted
	}
}

func (h *History) result(s *notation.Scanner) (r result, found bool) {
	s.Object(func(name []byte) {
		found = true
		switch string(name) {
		case "KVs":
			r.pairs.first = int32(len(h.pairs))
			s.List(func() {
				p, _ := h.pair(s)
				h.pairs = append(h.pairs, p)
			})
			r.pairs.end = int32(len(h.pairs))
		case "Count":
			r.count = s.Int()
		case "Deleted":
			deleted := s.Int()
			r.deleted, r.multiple = deleted > 0, deleted > 1
		default:
			s.Raw()
		}
	})
	return r, found
}

func (h *History) pair(s *notation.Scanner) (p pair, given bool) {
	s.Object(func(name []byte) {
		given = true
		switch string(name) {
		case "Key":
			p.key = h.text(s)
		case "Value":
			p.value = h.value(s)
		case "ModRevision":
			p.revision = s.Int()
		case "Version":
			p.version = s.Int()
		default:
			s.Raw()
		}
	})
	return p, given
}
