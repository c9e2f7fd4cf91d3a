// Registers with Consul's Go client, takes a lock, and prints whom it finds. It knows nothing of namespaces.
package main

import (
	"fmt"
	"log"
	"os"

	"github.com/hashicorp/consul/api"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	address := os.Args[1]
	client, err := api.NewClient(api.DefaultConfig())
	check(err)
	check(client.Agent().ServiceRegister(&api.AgentServiceRegistration{
		Name: "worker", Address: address, Check: &api.AgentServiceCheck{TTL: "1h"},
	}))
	check(client.Agent().UpdateTTL("service:worker", "", api.HealthPassing))

	lock, err := client.LockOpts(&api.LockOptions{Key: "worker/leader", Value: []byte(address)})
	check(err)
	lost, err := lock.Lock(nil)
	check(err)

	var found []*api.ServiceEntry
	for meta := new(api.QueryMeta); len(found) == 0; {
		found, meta, err = client.Health().Service("worker", "", true, &api.QueryOptions{WaitIndex: meta.LastIndex})
		check(err)
	}
	for _, entry := range found {
		fmt.Println("leads", entry.Service.Address)
	}
	<-lost
	fmt.Println("lost the lock")
}
