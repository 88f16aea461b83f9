// A small server with a classic mistake: it ends at once on SIGTERM, while nodes still send it requests. With MENDED=1 it
// goes on for a while, and then finishes what it has begun.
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
	told := make(chan os.Signal, 1)
	signal.Notify(told, syscall.SIGTERM)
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
	<-told
	if os.Getenv("MENDED") == "" {
		fmt.Println("told to end: bye")
		return
	}
	fmt.Println("told to end: serving until the nodes know")
	time.Sleep(2 * time.Second)
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}
