// A small HTTP server that behaves as an entry of Squall's image catalog says, and a load generator for it.
//
//	app TAG                   serves as the JSON in the variable IMAGE_<TAG> describes; PORT overrides its port
//	app load ADDRESS RATE     sends requests until its input is closed, and prints one line for each
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const maxLoadTime = 10 * time.Minute

type duration struct{ time.Duration }

func (d *duration) UnmarshalText(text []byte) (err error) {
	d.Duration, err = time.ParseDuration(string(text))
	return err
}

type behavior struct {
	StartTime, AnswerTime, ShutdownDelay, ExitAfter duration
	Shutdown                                        string
	Port, ExitCode                                  int
	FailAfterRequests                               *int64
	SparesProbes, LogsPort                          bool
	ForwardsTo                                      []struct{ Port int }
	requests                                        atomic.Int64
}

// The client opens a connection for each request, and never retries.
var client = http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func succeeds(address string) bool {
	response, err := client.Get("http://" + address)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func (b *behavior) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/healthz" && b.SparesProbes {
		return
	}
	time.Sleep(b.AnswerTime.Duration)
	for _, next := range b.ForwardsTo {
		if !succeeds(fmt.Sprint("127.0.0.1:", next.Port)) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
	}
	if b.FailAfterRequests != nil && b.requests.Add(1) > *b.FailAfterRequests {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

func serve(b *behavior) {
	if b.ExitAfter.Duration > 0 {
		time.AfterFunc(b.ExitAfter.Duration, func() { os.Exit(b.ExitCode) })
	}
	if b.Shutdown == "ignore" {
		signal.Ignore(syscall.SIGTERM)
	}
	time.Sleep(b.StartTime.Duration)
	stop := make(chan os.Signal, 1)
	if b.Shutdown == "finish" || b.Shutdown == "delay" {
		signal.Notify(stop, syscall.SIGTERM)
	}
	server := &http.Server{Addr: fmt.Sprint(":", b.Port), Handler: b}
	if b.LogsPort {
		log.Print("listening on ", server.Addr)
	}
	go func() {
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	}()
	<-stop
	time.Sleep(b.ShutdownDelay.Duration)
	check(server.Shutdown(context.Background()))
}

func load(address string, rate int) {
	running, stop := context.WithTimeout(context.Background(), maxLoadTime)
	go func() {
		defer stop()
		_, err := io.Copy(io.Discard, os.Stdin)
		check(err)
	}()
	var open sync.WaitGroup
	for next := time.Now(); running.Err() == nil; next = next.Add(time.Second / time.Duration(rate)) {
		time.Sleep(time.Until(next))
		open.Add(1)
		go func(start time.Time) {
			defer open.Done()
			fmt.Printf("[%.3f, %t]\n", float64(start.UnixMilli())/1000, succeeds(address))
		}(time.Now())
	}
	open.Wait()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	switch {
	case len(os.Args) == 4 && os.Args[1] == "load":
		rate, err := strconv.Atoi(os.Args[3])
		check(err)
		load(os.Args[2], rate)
	case len(os.Args) == 2:
		var b behavior
		check(json.Unmarshal([]byte(os.Getenv("IMAGE_"+os.Args[1])), &b))
		if port, err := strconv.Atoi(os.Getenv("PORT")); err == nil {
			b.Port = port
		}
		serve(&b)
	default:
		log.Fatal("usage: app TAG | app load ADDRESS RATE")
	}
}
