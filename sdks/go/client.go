package paycore

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// ErrClosed is the cause of a call or stream that was begun after [Client.Close], or ended by it.
var ErrClosed = errors.New("the client is closed")

// Config has the settings of a [Client]. Only Gateways is required.
type Config struct {
	// Gateways are the gRPC URLs of one cluster, as https://HOST:PORT, or http://HOST:PORT without TLS.
	Gateways []string
	// APIKey is an API key, a merchant key or a customer session's token.
	APIKey string
	// Plaintext lets APIKey go to another machine without TLS.
	Plaintext bool
	// Tenant is the tenant for which an operator's key acts. Zero means the key's own. A context cannot name another.
	Tenant uint32
	// TLS has a private CA or a client certificate. Without it, the system's CAs are trusted.
	TLS *tls.Config
	// Timeout covers a call with its retries, if its context has no deadline. The default is 30 seconds.
	Timeout time.Duration
	// AttemptTimeout covers one attempt. The default is 10 seconds.
	AttemptTimeout time.Duration
	// DialOptions are added to each connection, for example for a stats handler. They cannot replace its dialer or TLS.
	DialOptions []grpc.DialOption
}

// Client calls one cluster. Goroutines should share one, so that their payments share frames.
type Client struct {
	timeout, attemptTimeout time.Duration
	headers                 hidden[metadata.MD]
	gateways                []*gateway
	// The client stays with one gateway until an attempt fails there.
	current    atomic.Int32
	unanswered unanswered

	mu        sync.RWMutex
	isClosing bool
	calls     sync.WaitGroup
	closeOnce sync.Once
	closed    chan struct{}
}

// New checks the settings. The first call connects.
func New(config Config) (*Client, error) {
	switch {
	case len(config.Gateways) == 0:
		return nil, errors.New("paycore: Gateways is empty; pass the URL of at least one gateway")
	case config.Timeout < 0 || config.AttemptTimeout < 0:
		return nil, errors.New("paycore: Timeout or AttemptTimeout is negative; pass zero for the default")
	case strings.ContainsFunc(config.APIKey, func(r rune) bool { return r <= ' ' || r > '~' }):
		return nil, errors.New("paycore: APIKey has a space, a line break or a non-ASCII character; remove it")
	}
	headers := metadata.Pairs("paycore-assets", "1")
	c := &Client{
		timeout:        cmp.Or(config.Timeout, 30*time.Second),
		attemptTimeout: cmp.Or(config.AttemptTimeout, 10*time.Second),
		headers:        hide(headers),
		closed:         make(chan struct{}),
	}
	if config.APIKey != "" {
		headers.Set("authorization", "Bearer "+config.APIKey)
	}
	if config.Tenant != 0 {
		headers.Set("paycore-tenant", strconv.FormatUint(uint64(config.Tenant), 10))
	}
	for _, url := range config.Gateways {
		gateway, err := newGateway(url, config)
		if err != nil {
			return nil, fmt.Errorf("paycore: %w", err)
		}
		c.gateways = append(c.gateways, gateway)
	}
	return c, nil
}

// Close refuses new calls, waits up to Config.Timeout for those in flight, and closes the connections and streams. If
// calls were still in flight, it returns an error, and each of them returns its own, which says whether it may have been
// applied.
func (c *Client) Close() (err error) {
	c.closeOnce.Do(func() {
		c.mu.Lock()
		c.isClosing = true
		c.mu.Unlock()
		finished := make(chan struct{})
		go func() {
			c.calls.Wait()
			close(finished)
		}()
		select {
		case <-finished:
		case <-time.After(c.timeout):
			err = fmt.Errorf("paycore: calls were still in flight after %v, and were ended", c.timeout)
		}
		close(c.closed)
		for _, gateway := range c.gateways {
			gateway.close()
		}
		<-finished
	})
	return err
}

// admit counts a call as in flight, unless the client is closing.
func (c *Client) admit() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if !c.isClosing {
		c.calls.Add(1)
	}
	return !c.isClosing
}

// leave moves on from a gateway, unless another call has done so already.
func (c *Client) leave(position int) {
	c.current.CompareAndSwap(int32(position), int32((position+1)%len(c.gateways)))
}
