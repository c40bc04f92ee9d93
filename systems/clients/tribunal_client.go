// Common part of all clients of Tribunal: the loop, the deadline and the rule for `info`.
// Put this file beside yours, and call Serve.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"time"
)

// Node is the node to connect to, with the settings of the run.
type Node struct {
	Endpoint string
	Workload string
	Options  map[string]string
	// Connections for Setup and Role have no name and no process.
	Name    string `json:"node"`
	Process int
}

// Operation is a function with its key and argument.
type Operation struct {
	F     string          `json:"f"`
	Key   json.RawMessage `json:"key"`
	Value json.RawMessage `json:"value"`
}

// Client is a connection to one node.
type Client interface {
	// Invoke performs an operation once, and returns its result as a value for JSON.
	// Every error but a Fail makes the outcome unknown, and so does the end of the context.
	// With an error, it may return the results of the first steps of a broker's operation.
	Invoke(context.Context, Operation) (any, error)
	// Close drops the connection. After a deadline, Invoke may still be running.
	Close() error
}

// WithSetup is a client that creates tables or queues, for `setup = true`.
type WithSetup interface {
	Setup(context.Context) error
}

// WithRole is a client that tells "leader", "follower" or "candidate", for `roles = true`.
type WithRole interface {
	Role(context.Context) (role string, term uint64, err error)
}

// Fail says that an operation certainly did not happen, and never will. The client stays in use.
type Fail string

func (f Fail) Error() string { return string(f) }

// GivenUp says that the server gave up, so the operation has happened by now or never will.
type GivenUp string

func (g GivenUp) Error() string { return string(g) }

// Connect connects to a node, and awaits an answer of it.
type Connect func(context.Context, Node) (Client, error)

type message struct {
	ID        uint64
	Type      string
	TimeoutMS int64 `json:"timeout_ms"`
	Node
	Operation
}

type answer struct {
	ID      uint64 `json:"id"`
	Type    string `json:"type"`
	Value   any    `json:"value"`
	Error   string `json:"error,omitempty"`
	GivenUp bool   `json:"given_up,omitempty"`
	Role    string `json:"role,omitempty"`
	Term    uint64 `json:"term,omitempty"`
}

// perform answers a message, and returns the client that it used, if there is one.
func perform(ctx context.Context, connect Connect, client Client, m message) (Client, answer) {
	var err error
	if client == nil {
		if client, err = connect(ctx, m.Node); err != nil {
			return nil, answer{Type: "fail", Error: err.Error()}
		}
	}
	a := answer{Type: "ok"}
	switch m.Type {
	case "invoke":
		a.Value, err = client.Invoke(ctx, m.Operation)
	case "setup":
		err = client.(WithSetup).Setup(ctx)
	case "role":
		a.Role, a.Term, err = client.(WithRole).Role(ctx)
	}
	if errors.As(err, new(Fail)) {
		a.Type, a.Error = "fail", err.Error()
	} else if err != nil {
		a.Type, a.Error, a.GivenUp = "info", err.Error(), errors.As(err, new(GivenUp))
	}
	return client, a
}

// performInTime is perform, but returns at the deadline even if the client does not.
func performInTime(connect Connect, client Client, m message) (Client, answer) {
	timeout := time.Duration(m.TimeoutMS) * time.Millisecond
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var used Client
	done := make(chan answer)
	go func() {
		var a answer
		used, a = perform(ctx, connect, client, m)
		select {
		case done <- a:
		case <-ctx.Done():
			if client == nil && used != nil {
				used.Close()
			}
		}
	}()
	select {
	case a := <-done:
		return used, a
	case <-ctx.Done():
		return client, answer{Type: "info", Error: "timed out"}
	}
}

// Serve answers messages until the input ends. It never repeats an operation.
func Serve(connect Connect) {
	messages, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	// What the client prints must not look like an answer.
	os.Stdout = os.Stderr
	var client Client
	var node Node
	drop := func() {
		if client != nil {
			go client.Close()
		}
		client = nil
	}
	for {
		var m message
		if err := messages.Decode(&m); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		if m.Type == "invoke" {
			m.Node = node
		} else if m.Type != "role" {
			node = m.Node
			drop()
		}
		var a answer
		if client, a = performInTime(connect, client, m); a.Type == "info" {
			drop()
		}
		a.ID = m.ID
		if err := answers.Encode(a); err != nil {
			log.Fatal(err)
		}
	}
}
