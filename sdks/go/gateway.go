package paycore

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	// A paused process accepts a connection, and never answers its handshake.
	connectMax = 5 * time.Second
	// A thousand callers must not dial a gateway that is down a thousand times.
	redialAfter = 50 * time.Millisecond
	// Room for two responses of the largest size.
	windowBytes = 2 * messageBytesMax
)

// gateway is one URL, and the links to it that are in use.
type gateway struct {
	url, address string
	credentials  credentials.TransportCredentials
	options      []grpc.DialOption

	mu sync.Mutex
	// New calls take the latest link. An earlier one is closed when its last user has left.
	latest   *link
	users    map[*link]int
	isClosed bool
}

// link is a gRPC channel that connects only once. What a gateway has confirmed on it therefore holds for as long as it works,
// also behind a TCP load balancer. When the connection ends, or the gateway asks for a new one, the link is replaced.
type link struct {
	gateway     *gateway
	conn        *grpc.ClientConn
	created     time.Time
	hasDialed   atomic.Bool
	isSpent     atomic.Bool
	tlsMismatch atomic.Pointer[error]
	known       knowledge
	sessions    sessions
}

func isLocal(host string) bool {
	address := net.ParseIP(host)
	return address.IsLoopback() || address.IsUnspecified() || strings.EqualFold(host, "localhost")
}

func newGateway(text string, config Config) (*gateway, error) {
	text = strings.TrimSuffix(strings.TrimSpace(text), "/")
	parsed, err := url.Parse(text)
	if err != nil || parsed.Hostname() == "" || text != "http://"+parsed.Host && text != "https://"+parsed.Host {
		return nil, fmt.Errorf("%q is not a gateway's URL; write it as https://HOST:PORT", text)
	}
	g := &gateway{url: text, address: parsed.Host, options: slices.Clone(config.DialOptions), users: map[*link]int{}}
	if parsed.Port() == "" {
		g.address = net.JoinHostPort(parsed.Hostname(), map[string]string{"http": "80", "https": "443"}[parsed.Scheme])
	}
	switch {
	case parsed.Scheme == "https":
		g.credentials = credentials.NewTLS(config.TLS)
	case config.TLS != nil:
		return nil, fmt.Errorf("%q has no TLS, although Config.TLS is set; write https://", text)
	case config.APIKey != "" && !config.Plaintext && !isLocal(parsed.Hostname()):
		return nil, fmt.Errorf("%q would get APIKey without TLS; write https://, or set Plaintext", text)
	default:
		g.credentials = insecure.NewCredentials()
	}
	return g, nil
}

// acquire returns a link, which stays open until it is released.
func (g *gateway) acquire() (*link, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isClosed {
		return nil, ErrClosed
	}
	if old := g.latest; old == nil || !old.isUsable() {
		fresh, err := g.connect()
		if err != nil {
			return nil, err
		}
		g.latest = fresh
		g.users[fresh] = 0
		if old != nil {
			g.closeIfUnused(old)
		}
	}
	g.users[g.latest]++
	return g.latest, nil
}

// retain adds a user to a link that has one.
func (l *link) retain() {
	l.gateway.mu.Lock()
	defer l.gateway.mu.Unlock()
	l.gateway.users[l]++
}

func (l *link) release() {
	l.gateway.mu.Lock()
	defer l.gateway.mu.Unlock()
	l.gateway.users[l]--
	l.gateway.closeIfUnused(l)
}

func (g *gateway) closeIfUnused(l *link) {
	if l != g.latest && g.users[l] == 0 {
		delete(g.users, l)
		// Closing a TLS connection can block, and the lock is held.
		go l.conn.Close()
	}
}

func (g *gateway) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isClosed = true
	for link := range g.users {
		link.conn.Close()
	}
}

func (g *gateway) connect() (*link, error) {
	l := &link{gateway: g, created: time.Now(), known: knowledge{turn: make(chan struct{}, 1)}}
	var err error
	l.conn, err = grpc.NewClient("passthrough:///"+g.address, slices.Concat(g.options, []grpc.DialOption{
		grpc.WithContextDialer(l.dial),
		grpc.WithTransportCredentials(handshake{g.credentials, l}),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: connectMax}),
		// Ten seconds is the least that gRPC allows. The pings find a dead gateway behind an idle stream.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithStaticStreamWindowSize(windowBytes),
		grpc.WithStaticConnWindowSize(windowBytes),
		// A retry that the client does not see could turn an unknown outcome into a refusal.
		grpc.WithDisableRetry(),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(codec{})),
	})...)
	return l, err
}

func (l *link) dial(ctx context.Context, _ string) (net.Conn, error) {
	if l.hasDialed.Swap(true) {
		return nil, errors.New("the connection has ended")
	}
	return new(net.Dialer).DialContext(ctx, "tcp", l.gateway.address)
}

func (l *link) isUsable() bool {
	if l.isSpent.Load() {
		return false
	}
	hasDialed := l.hasDialed.Load()
	switch l.conn.GetState() {
	case connectivity.Ready, connectivity.Connecting:
		return true
	case connectivity.TransientFailure:
		return time.Since(l.created) < redialAfter
	default:
		return !hasDialed
	}
}

// open starts a call and sends its request. An error before the stream exists proves that nothing was sent.
func (l *link) open(ctx context.Context, shape *grpc.StreamDesc, path string, request []byte) (grpc.ClientStream, *failure) {
	stream, err := l.conn.NewStream(ctx, shape, path)
	switch mismatch := l.tlsMismatch.Load(); {
	case mismatch != nil:
		advice := "check the URL, and pass the cluster's CA as Config.TLS"
		return nil, fail(unfit, "", "the TLS handshake with %s failed: %v; %s", l.gateway.url, *mismatch, advice).because(*mismatch)
	case status.Code(err) == codes.Internal:
		return nil, fail(refused, CodeInvalidField, "the call's metadata cannot be sent; use printable ASCII, and percent-encode the rest")
	case err != nil:
		return nil, fail(unapplied, "", "no connection to %s: %s", l.gateway.url, status.Convert(err).Message())
	}
	// After io.EOF, receiving gives the status.
	if err := stream.SendMsg(request); err != nil && err != io.EOF {
		return nil, failureOfStatus(err, l.gateway.url, path)
	}
	return stream, nil
}

// exchange makes one attempt at a call with one request and one response.
func (l *link) exchange(ctx context.Context, path string, request []byte, response any) *failure {
	stream, f := l.open(ctx, &grpc.StreamDesc{}, path, request)
	if f != nil {
		return f
	}
	if err := stream.RecvMsg(response); err != nil {
		return failureOfStatus(err, l.gateway.url, path)
	}
	return nil
}

// handshake notes a TLS error that waiting cannot repair. gRPC passes on only its text.
type handshake struct {
	credentials.TransportCredentials
	link *link
}

func (h handshake) ClientHandshake(ctx context.Context, host string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := h.TransportCredentials.ClientHandshake(ctx, host, raw)
	if errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(tls.RecordHeaderError)) {
		h.link.tlsMismatch.Store(&err)
	}
	return conn, info, err
}

// codec sends requests that are encoded already. It decodes a response into a message, or keeps its bytes.
type codec struct{}

func (codec) Name() string { return "proto" }

func (codec) Marshal(request any) ([]byte, error) { return request.([]byte), nil }

func (codec) Unmarshal(data []byte, response any) error {
	if raw, isRaw := response.(*[]byte); isRaw {
		*raw = slices.Clone(data)
		return nil
	}
	return proto.Unmarshal(data, response.(proto.Message))
}
