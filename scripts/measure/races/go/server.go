// Registers with a cache, behind Redis's protocol. Usage: HOST PORT FIXED
//
// The race: a read fills the cache with a value that a write has replaced meanwhile.
package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
)

type table struct {
	lock   sync.Mutex
	values map[string]string
}

func (t *table) get(key string) (string, bool) {
	t.lock.Lock()
	defer t.lock.Unlock()
	value, isThere := t.values[key]
	return value, isThere
}

func (t *table) put(key, value string) {
	t.lock.Lock()
	defer t.lock.Unlock()
	t.values[key] = value
}

func (t *table) remove(key string) {
	t.lock.Lock()
	defer t.lock.Unlock()
	delete(t.values, key)
}

type server struct {
	store, cache table
	writing      sync.Mutex
	isFixed      bool
}

func (s *server) read(key string) (string, bool) {
	if s.isFixed {
		s.writing.Lock()
		defer s.writing.Unlock()
	}
	if value, isThere := s.cache.get(key); isThere {
		return value, true
	}
	value, isThere := s.store.get(key)
	if isThere {
		s.cache.put(key, value)
	}
	return value, isThere
}

// write stores a value if the old one is accepted, and returns the old one.
func (s *server) write(key, value string, accepts func(string) bool) (string, bool) {
	s.writing.Lock()
	defer s.writing.Unlock()
	old, isThere := s.store.get(key)
	if isThere && accepts(old) || !isThere && accepts("null") {
		s.cache.remove(key)
		s.store.put(key, value)
	}
	return old, isThere
}

func bulk(value string, isThere bool) string {
	if !isThere {
		return "$-1\r\n"
	}
	return fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
}

func (s *server) answer(words []string) string {
	switch {
	case len(words) == 2 && words[0] == "GET":
		return bulk(s.read(words[1]))
	case len(words) == 3 && words[0] == "SET":
		s.write(words[1], words[2], func(string) bool { return true })
		return "+OK\r\n"
	case len(words) == 6 && words[0] == "EVAL":
		// The client's only script is a compare-and-set.
		return bulk(s.write(words[3], words[5], func(old string) bool { return old == words[4] }))
	case words[0] == "ROLE":
		return "*1\r\n$6\r\nmaster\r\n"
	}
	return "-ERR unknown command\r\n"
}

// request returns nil at the end of the connection.
func request(lines *bufio.Scanner) (words []string) {
	if !lines.Scan() {
		return nil
	}
	count, _ := strconv.Atoi(strings.TrimPrefix(lines.Text(), "*"))
	for len(words) < count {
		if hasLength := lines.Scan(); !hasLength || !lines.Scan() {
			return nil
		}
		words = append(words, lines.Text())
	}
	return words
}

func (s *server) serve(connection net.Conn) {
	defer connection.Close()
	lines := bufio.NewScanner(connection)
	for words := request(lines); words != nil; words = request(lines) {
		if _, err := connection.Write([]byte(s.answer(words))); err != nil {
			return
		}
	}
}

func main() {
	s := &server{isFixed: os.Args[3] == "1"}
	s.store.values, s.cache.values = map[string]string{}, map[string]string{}
	listener, err := net.Listen("tcp", net.JoinHostPort(os.Args[1], os.Args[2]))
	if err != nil {
		log.Fatal(err)
	}
	for {
		if connection, err := listener.Accept(); err == nil {
			go s.serve(connection)
		}
	}
}
