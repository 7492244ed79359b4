package linearizability

// returnHeap is a heap of operations with the earliest return on top. Operations that
// never return are sorted by call.
type returnHeap struct {
	part
	heap []int32
}

func (s *returnHeap) empty() bool { return len(s.heap) == 0 }

func (s *returnHeap) less(a, b int32) bool {
	x, y := s.when(a), s.when(b)
	if x.end() != y.end() {
		return x.end() < y.end()
	}
	return x.Call < y.Call
}

func (s *returnHeap) push(i int32) {
	s.heap = append(s.heap, i)
	for k := len(s.heap) - 1; k > 0; {
		parent := (k - 1) / 2
		if !s.less(s.heap[k], s.heap[parent]) {
			return
		}
		s.heap[k], s.heap[parent] = s.heap[parent], s.heap[k]
		k = parent
	}
}

func (s *returnHeap) pop() int32 {
	top := s.heap[0]
	last := len(s.heap) - 1
	s.heap[0] = s.heap[last]
	s.heap = s.heap[:last]
	for k := 0; ; {
		child := 2*k + 1
		if child >= last {
			return top
		}
		if child+1 < last && s.less(s.heap[child+1], s.heap[child]) {
			child++
		}
		if !s.less(s.heap[child], s.heap[k]) {
			return top
		}
		s.heap[k], s.heap[child] = s.heap[child], s.heap[k]
		k = child
	}
}
