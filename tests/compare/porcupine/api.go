// Requests for ConfigMaps, over REST and over gRPC.

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

const namespace = "history"

// A version of a ConfigMap. Its data has the single key "v".
type object struct {
	Name, UID, Value string
	Revision         int64
}

type request struct {
	Verb, Name, Value string
	// The precondition of an update or a delete, or 0.
	Revision int64
	DryRun   bool
}

type status string

const (
	ok       status = "ok"
	notFound status = "not found"
	exists   status = "already exists"
	conflict status = "conflict"
	expired  status = "expired"
	unknown  status = "unknown"
)

type response struct {
	Status status
	// The reply to a delete over REST has only the name and the UID.
	Object object
}

type event struct {
	object
	// ADDED, MODIFIED, DELETED or BOOKMARK.
	Type string
}

func (r request) version() string {
	if r.Revision == 0 {
		return ""
	}
	return strconv.FormatInt(r.Revision, 10)
}

func (r request) manifest() string {
	const form = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":%q,"resourceVersion":%q},"data":{"v":%q}}`
	return fmt.Sprintf(form, r.Name, r.version(), r.Value)
}

func (r request) patch() string { return fmt.Sprintf(`{"data":{"v":%q}}`, r.Value) }

// A missing or malformed revision is 0, which no object has.
func parseRevision(text string) int64 {
	revision, _ := strconv.ParseInt(text, 10, 64)
	return revision
}

type document struct {
	Metadata     struct{ Name, UID, ResourceVersion string }
	Details      struct{ Name, UID string }
	Data         map[string]string
	Type, Reason string
	Object       *document
}

func (d document) object() object {
	if d.Details.UID != "" {
		return object{Name: d.Details.Name, UID: d.Details.UID}
	}
	return object{d.Metadata.Name, d.Metadata.UID, d.Data["v"], parseRevision(d.Metadata.ResourceVersion)}
}

func callREST(ctx context.Context, client *http.Client, server, method, path, body string, each func(document)) status {
	url := "https://" + server + "/api/v1/namespaces/" + namespace + "/configmaps" + path
	call, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return unknown
	}
	call.Header.Set("Content-Type", map[bool]string{true: "application/merge-patch+json", false: "application/json"}[method == "PATCH"])
	reply, err := client.Do(call)
	if err != nil {
		return unknown
	}
	defer reply.Body.Close()
	for decoder := json.NewDecoder(reply.Body); ; {
		var next document
		switch err := decoder.Decode(&next); {
		case err == io.EOF && reply.StatusCode < 300:
			return ok
		case err != nil:
			return unknown
		case next.Type == "ERROR" && next.Object.Reason == "Expired", reply.StatusCode == 410:
			return expired
		case next.Type == "ERROR", reply.StatusCode == 429, reply.StatusCode >= 500:
			return unknown
		case reply.StatusCode == 404:
			return notFound
		case reply.StatusCode == 409:
			return map[string]status{"AlreadyExists": exists, "Conflict": conflict}[next.Reason]
		case reply.StatusCode >= 300:
			return status(reply.Status)
		}
		each(next)
	}
}

func sendREST(ctx context.Context, client *http.Client, server string, r request) (result response) {
	method, path, body := "GET", "/"+r.Name, ""
	switch r.Verb {
	case "create":
		method, path, body = "POST", "", r.manifest()
	case "update":
		method, body = "PUT", r.manifest()
	case "patch":
		method, body = "PATCH", r.patch()
	case "delete":
		method = "DELETE"
		if r.Revision != 0 {
			body = fmt.Sprintf(`{"preconditions":{"resourceVersion":%q}}`, r.version())
		}
	}
	if r.DryRun {
		path += "?dryRun=All"
	}
	result.Status = callREST(ctx, client, server, method, path, body, func(reply document) { result.Object = reply.object() })
	return result
}

func watchREST(ctx context.Context, client *http.Client, server string, after int64, each func(event)) status {
	query := fmt.Sprintf("?watch=1&allowWatchBookmarks=true&timeoutSeconds=2&resourceVersion=%d", after)
	return callREST(ctx, client, server, "GET", query, "", func(next document) { each(event{next.Object.object(), next.Type}) })
}

// Encodes a protobuf field with a length.
func text(number int, value string) string {
	return string(binary.AppendUvarint([]byte{byte(number<<3 | 2)}, uint64(len(value)))) + value
}

// Encodes a small protobuf integer.
func integer(number int, value byte) string { return string([]byte{byte(number << 3), value}) }

// Decodes the protobuf field at a path of field numbers. As in protobuf, repeated messages are merged, and the last
// scalar wins.
func field(message string, path ...int) (value string) {
	for rest := []byte(message); len(rest) > 0; {
		tag, tagLength := binary.Uvarint(rest)
		number, numberLength := binary.Uvarint(rest[tagLength:])
		rest = rest[tagLength+numberLength:]
		content := strconv.FormatUint(number, 10)
		if tag&7 == 2 {
			content, rest = string(rest[:number]), rest[number:]
		}
		if int(tag>>3) == path[0] && len(path) == 1 {
			value = content
		} else if int(tag>>3) == path[0] {
			value += content
		}
	}
	if len(path) > 1 {
		return field(value, path[1:]...)
	}
	return value
}

// Decodes a ConfigMap in a google.protobuf.Any.
func decodeAny(packed string) object {
	result := object{field(packed, 2, 1, 1), field(packed, 2, 1, 5), "", parseRevision(field(packed, 2, 1, 6))}
	// Watches may also deliver kube-root-ca.crt, whose key the REST client does not read.
	if field(packed, 2, 2, 1) == "v" {
		result.Value = field(packed, 2, 2, 2)
	}
	return result
}

func resource(name string) string {
	return text(1, text(2, "v1")+text(3, "configmaps")+text(4, namespace)+text(5, name))
}

func callGRPC(ctx context.Context, client *http.Client, server, method, message string, each func(string)) status {
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	call, err := http.NewRequestWithContext(ctx, "POST", "https://"+server+"/squall.api.v1.Objects/"+method, bytes.NewReader(frame))
	if err != nil {
		return unknown
	}
	call.Header.Set("Content-Type", "application/grpc")
	call.Header.Set("TE", "trailers")
	reply, err := client.Do(call)
	if err != nil {
		return unknown
	}
	defer reply.Body.Close()
	for header := make([]byte, 5); ; {
		if _, err := io.ReadFull(reply.Body, header); err == io.EOF {
			break
		} else if err != nil {
			return unknown
		}
		body := make([]byte, binary.BigEndian.Uint32(header[1:]))
		if _, err := io.ReadFull(reply.Body, body); err != nil {
			return unknown
		}
		each(string(body))
	}
	code := reply.Header.Get("grpc-status") + reply.Trailer.Get("grpc-status")
	definite := map[string]status{"0": ok, "3": "invalid", "5": notFound, "6": exists, "7": "forbidden", "10": conflict, "11": expired}
	if result, isDefinite := definite[code]; isDefinite {
		return result
	}
	return unknown
}

func sendGRPC(ctx context.Context, client *http.Client, server string, r request, id string) (result response) {
	writeOptions := text(1, id)
	if r.DryRun {
		writeOptions += integer(4, 1)
	}
	method, message := "Get", resource(r.Name)
	switch r.Verb {
	case "create":
		method, message = "Create", resource("")+text(2, text(2, r.manifest()))+text(3, writeOptions)
	case "update":
		method, message = "Update", message+text(2, text(2, r.manifest()))+text(3, writeOptions)
	case "patch":
		method, message = "Patch", message+text(2, "application/merge-patch+json")+text(3, r.patch())+text(4, writeOptions)
	case "delete":
		method, message = "Delete", message+text(2, writeOptions)+text(6, r.version())
	}
	result.Status = callGRPC(ctx, client, server, method, message, func(reply string) { result.Object = decodeAny(field(reply, 1)) })
	return result
}

func watchGRPC(ctx context.Context, client *http.Client, server string, after int64, each func(event)) status {
	message := resource("") + text(4, strconv.FormatInt(after, 10)) + integer(5, 1) + integer(8, 2)
	return callGRPC(ctx, client, server, "Watch", message, func(reply string) {
		types := map[string]string{"1": "ADDED", "2": "MODIFIED", "3": "DELETED", "4": "BOOKMARK"}
		next := event{decodeAny(field(reply, 2)), types[field(reply, 1)]}
		next.Revision = parseRevision(field(reply, 3))
		each(next)
	})
}
