// Reads one URL with Go's HTTP client, which chooses HTTP/2 where a server offers it, and prints the figures of `load.ts`.
//
//	go-client URL CONCURRENCY REQUESTS
package main

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

func main() {
	url := os.Args[1]
	concurrency, _ := strconv.Atoi(os.Args[2])
	requests, _ := strconv.ParseInt(os.Args[3], 10, 64)
	// Like wrk, it does not verify the certificates of the servers that the benchmark has started.
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		TLSClientConfig:     &tls.Config{InsecureSkipVerify: true},
		ForceAttemptHTTP2:   true,
		MaxIdleConnsPerHost: concurrency,
	}}
	get := func() bool {
		response, err := client.Get(url)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		_, err = io.Copy(io.Discard, response.Body)
		return err == nil && response.StatusCode == http.StatusOK
	}
	// Otherwise each reader would open a connection before any knows the protocol.
	get()

	var (
		mutex   sync.Mutex
		readers sync.WaitGroup
		timesMs []float64
		failed  int
	)
	began := time.Now()
	for i := 0; i < concurrency; i++ {
		readers.Add(1)
		go func() {
			defer readers.Done()
			for atomic.AddInt64(&requests, -1) >= 0 {
				asked := time.Now()
				isOK := get()
				mutex.Lock()
				timesMs = append(timesMs, 1000*time.Since(asked).Seconds())
				if !isOK {
					failed++
				}
				mutex.Unlock()
			}
		}()
	}
	readers.Wait()
	sort.Float64s(timesMs)
	count := len(timesMs)
	json.NewEncoder(os.Stdout).Encode(map[string]any{
		"requests":  count,
		"perSecond": float64(count) / time.Since(began).Seconds(),
		"medianMs":  timesMs[count/2],
		"p99Ms":     timesMs[count*99/100],
		"failed":    failed,
	})
}
