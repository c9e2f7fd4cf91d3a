// Registers, locks and drains. The arguments are the agent's URL and a file with a value.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"

	api "github.com/GIT_USER_ID/GIT_REPO_ID"
)

const lockFlags = 0x2ddccbc058a50c18

func check[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func body[T any](value T, _ *http.Response, err error) T { return check(value, err) }

func main() {
	config, ctx, name := api.NewConfiguration(), context.Background(), "go"
	config.Servers[0].URL = os.Args[1]
	client := api.NewAPIClient(config)
	healthy := func() int { return len(body(client.HealthAPI.ListInstances(ctx, name).Passing(true).Execute())) }
	check(client.ServicesAPI.RegisterService(ctx).ServiceRegistration(*api.NewServiceRegistration(name)).Execute())
	fmt.Println("healthy", healthy())

	keys := client.KeysAPI
	session := body(client.SessionsAPI.CreateSession(ctx).CreateSessionRequest(api.CreateSessionRequest{Name: &name}).Execute())
	write := keys.WriteKey(ctx, "go/lock").Body(check(os.Open(os.Args[2])))
	fmt.Println("locked", body(write.Flags(lockFlags).Acquire(session.ID).Execute()))
	body(keys.DeleteKey(ctx, name).Execute())
	fmt.Println("flags", (*body(keys.ReadKey(ctx, "go/lock").Execute()).ArrayOfKeyValue)[0].Flags)
	body(keys.DeleteKey(ctx, name).Recurse(api.TRUE).Execute())

	drain := api.OverrideChange{Node: "generated", ServiceID: &name, Maintenance: api.PtrString("release")}
	body(client.OverridesAPI.SetOverride(ctx).SetOverrideRequest(api.SetOverrideRequest{OverrideChange: &drain}).Execute())
	fmt.Println("healthy", healthy())
}
