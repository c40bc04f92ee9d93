// Client for Tribunal. tribunal_client.go has the loop and the deadline. After each change:
//
//	go build -o _build/client client.go tribunal_client.go
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
)

// registers is a connection to one node. It does not use http.Client, which may repeat a request.
type registers struct {
	net.Conn
	reader *bufio.Reader
}

func open(ctx context.Context, node Node) (Client, error) {
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", node.Endpoint)
	if err != nil {
		return nil, err
	}
	r := registers{connection, bufio.NewReader(connection)}
	// A fault may accept connections for a dead node, so wait for an answer of the node itself.
	if _, err := r.call(ctx, "GET", "/ready", nil); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

func (r registers) Invoke(ctx context.Context, operation Operation) (any, error) {
	body, err := json.Marshal(operation)
	if err != nil {
		return nil, err
	}
	return r.call(ctx, "POST", "/", body)
}

func (r registers) call(ctx context.Context, method, path string, body []byte) (any, error) {
	deadline, _ := ctx.Deadline()
	r.SetDeadline(deadline)
	request, err := http.NewRequest(method, "http://node"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if err := request.Write(r); err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(r.reader, request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	result, err := io.ReadAll(response.Body)
	switch response.StatusCode {
	case http.StatusOK:
		return json.RawMessage(result), err
	case http.StatusServiceUnavailable:
		// Only here does the server say that the operation did not happen and never will.
		return nil, Fail(result)
	default:
		return nil, fmt.Errorf("%s: %s", response.Status, result)
	}
}

func main() {
	Serve(open)
}
