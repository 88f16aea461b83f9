// A small server with a classic mistake: it exits immediately on SIGTERM, while nodes still send it requests. With
// FIXED=1 it keeps serving for two seconds, and then finishes the requests in flight.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	sigterm := make(chan os.Signal, 1)
	signal.Notify(sigterm, syscall.SIGTERM)
	listener, err := net.Listen("tcp", net.JoinHostPort(os.Getenv("POD_IP"), os.Getenv("PORT")))
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "This is go running in pod %s\n", os.Getenv("HOSTNAME"))
	})}
	go func() {
		if err := server.Serve(listener); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	}()
	fmt.Println("listening")
	<-sigterm
	if os.Getenv("FIXED") == "" {
		fmt.Println("received SIGTERM: exiting")
		return
	}
	fmt.Println("received SIGTERM: serving until the endpoint is removed")
	time.Sleep(2 * time.Second)
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}
