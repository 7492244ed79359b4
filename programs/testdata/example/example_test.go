package example

import (
	"encoding/json"
	"net/http"
	"net/url"
	"sync"
	"testing"

	"quorumlab/linearizability"
	"quorumlab/programs"
)

// The example of the package comment. It is here because only the slow checks should run it.
func TestMyStore(t *testing.T) {
	programs.Test(t, programs.Cluster{
		Servers: 1,
		Faults:  programs.Partitions,
		Main: func(*programs.Machine) error {
			var values sync.Map
			return http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if value := r.FormValue("put"); value != "" {
					values.Store(r.URL.Path, value)
				} else if value, ok := values.Load(r.URL.Path); ok {
					json.NewEncoder(w).Encode(value)
				}
			}))
		},
		Client: func(*programs.Machine) func(programs.Operation) (any, error) {
			return func(o programs.Operation) (answer any, err error) {
				form := url.Values{}
				if write, ok := o.Input.(linearizability.Write); ok {
					form.Set("put", write.Value.(string))
				}
				response, err := http.PostForm("http://s1/"+o.Key, form)
				if err != nil {
					return nil, err
				}
				defer response.Body.Close()
				if response.ContentLength > 0 {
					err = json.NewDecoder(response.Body).Decode(&answer)
				}
				return answer, err
			}
		},
	})
}
