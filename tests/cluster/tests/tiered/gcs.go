// Runs fake-gcs-server at the given address, with the bucket "records".
package main

import (
	"log"
	"net/http"
	"os"

	"github.com/fsouza/fake-gcs-server/fakestorage"
)

func main() {
	address := os.Args[1]
	server, err := fakestorage.NewServerWithOptions(fakestorage.Options{NoListener: true, PublicHost: address})
	if err != nil {
		log.Fatal(err)
	}
	server.CreateBucketWithOpts(fakestorage.CreateBucketOpts{Name: "records"})
	log.Fatal(http.ListenAndServe(address, http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		// The emulator accepts uploads of the XML API only with a signed URL, and answers them without an ETag.
		if request.Method == http.MethodPut {
			request.URL.RawQuery = "X-Goog-Algorithm=none"
			response.Header().Set("ETag", `"unused"`)
		}
		server.HTTPHandler().ServeHTTP(response, request)
	})))
}
