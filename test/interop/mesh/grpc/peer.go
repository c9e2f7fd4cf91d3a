// A client, and with an address also a server. peers.ts describes its input and output.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	xdscreds "google.golang.org/grpc/credentials/xds"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/xds"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func serve(address string) {
	credentials := must(xdscreds.NewServerCredentials(xdscreds.ServerOptions{FallbackCreds: insecure.NewCredentials()}))
	server := must(xds.NewGRPCServer(grpc.Creds(credentials)))
	answer := func(_ any, stream grpc.ServerStream) error { return stream.SendMsg(wrapperspb.String("go")) }
	server.RegisterService(&grpc.ServiceDesc{
		ServiceName: "shop.Shop",
		Streams:     []grpc.StreamDesc{{StreamName: "Name", Handler: answer}, {StreamName: "Admin", Handler: answer}},
	}, nil)
	log.Fatal(server.Serve(must(net.Listen("tcp", address))))
}

func main() {
	if len(os.Args) > 1 {
		go serve(os.Args[1])
	}
	credentials := must(xdscreds.NewClientCredentials(xdscreds.ClientOptions{FallbackCreds: insecure.NewCredentials()}))
	channels := map[string]*grpc.ClientConn{}
	for target, method, count := "", "", 0; ; fmt.Println() {
		if _, err := fmt.Scan(&target, &method, &count); err != nil {
			return
		}
		if channels[target] == nil {
			channels[target] = must(grpc.NewClient(target, grpc.WithTransportCredentials(credentials)))
		}
		for range count {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			answer := wrapperspb.String("")
			if err := channels[target].Invoke(ctx, method, wrapperspb.String(""), answer); err != nil {
				log.Print(err)
				answer.Value = fmt.Sprint(int(status.Code(err)))
			}
			cancel()
			fmt.Print(answer.Value, " ")
		}
	}
}
