package paycore.sdk;

import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.net.URI;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** One gateway's channel and sessions. Callbacks run on gRPC's network threads, so none may block. */
final class Gateway {
  /** The shortest interval that gRPC allows. With the wait for the answer, it detects a dead peer within the default timeout. */
  private static final Duration PING_EVERY = Duration.ofSeconds(10);
  private static final Duration PING_MAX = Duration.ofSeconds(3);

  /** gRPC would wait up to two minutes before it dials a gateway again. */
  private static final Duration REDIAL_EVERY = Duration.ofMillis(200);

  /** How long calls go singly after a session was turned down, as it is for a read-only key. */
  private static final Duration SESSION_PAUSE = Duration.ofSeconds(1);

  private static final Metadata.Key<String> AUTHORIZATION = Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

  /** Gets the result of one attempt, exactly once. */
  interface Reply<R> {
    void succeed(R response);

    void fail(Fault fault);
  }

  private final String name;
  private final ManagedChannel channel;
  private final Metadata credentials;
  private final Timer timer;
  private final AtomicLong redialAt = new AtomicLong(System.nanoTime());
  private volatile long sessionsFrom = System.nanoTime();
  /** A customer session or a merchant key may open no session. */
  private final boolean isRestricted;
  /** By whether they carry batched calls. */
  private final Map<Boolean, Session> sessions = new HashMap<>();

  @SuppressWarnings("deprecation") // The other way to set a resolver changes the whole JVM.
  Gateway(URI url, ChannelCredentials security, Metadata credentials, Timer timer) {
    this.credentials = credentials;
    this.timer = timer;
    isRestricted = credentials.containsKey(AUTHORIZATION) && !credentials.get(AUTHORIZATION).startsWith("Bearer pk_");
    name = "the gateway at " + url;
    int port = url.getPort() >= 0 ? url.getPort() : url.getScheme().equals("https") ? 443 : 80;
    String authority = url.getAuthority().contains(":") ? url.getAuthority() : url.getAuthority() + ":" + port;
    ManagedChannelBuilder<?> builder = url.getHost() == null
        ? Grpc.newChannelBuilder("paycore:///" + authority, security).nameResolverFactory(new Resolver())
        : Grpc.newChannelBuilderForAddress(url.getHost(), port, security);
    // gRPC's own retries could move a request to a connection that has not confirmed its fields.
    channel = builder
        .disableRetry()
        .directExecutor()
        .addTransportFilter(Connection.FILTER)
        .keepAliveTime(PING_EVERY.toMillis(), TimeUnit.MILLISECONDS)
        .keepAliveTimeout(PING_MAX.toMillis(), TimeUnit.MILLISECONDS)
        .keepAliveWithoutCalls(true)
        .build();
  }

  String name() {
    return name;
  }

  Timer timer() {
    return timer;
  }

  /** Makes one attempt, in a frame if it can. */
  <R> void send(Operation<R> operation, long deadline, Reply<R> reply) {
    Runnable singly = () -> Exchange.unary(this, operation.single(), deadline, reply);
    if (operation.framed() == null || isRestricted || System.nanoTime() - sessionsFrom < 0) {
      singly.run();
    } else {
      session(operation.framed().request().hasCall()).send(new FrameItem(operation.framed(), deadline, reply, singly));
    }
  }

  void pauseSessions() {
    sessionsFrom = System.nanoTime() + SESSION_PAUSE.toNanos();
  }

  private Session session(boolean isForBatchedCalls) {
    Session fresh;
    synchronized (this) {
      Session session = sessions.get(isForBatchedCalls);
      if (session != null && !session.isRetired()) {
        return session;
      }
      fresh = new Session(this, isForBatchedCalls);
      sessions.put(isForBatchedCalls, fresh);
    }
    // Starting a call can run the callbacks of others, so no lock may be held.
    fresh.open();
    return fresh;
  }

  /** Creates a gRPC call. {@code placed} learns its connection before any byte of it is sent. */
  <Q extends Message, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options, Consumer<Connection> placed) {
    // A session outlives the caller who happens to open it, so it must not end with that caller's context.
    Context callers = Context.ROOT.attach();
    try {
      return channel.newCall(method, options.withStreamTracerFactory(Connection.tracer(placed)));
    } finally {
      Context.ROOT.detach(callers);
    }
  }

  Metadata headers(Metadata overrides) {
    return Settings.merge(credentials, overrides);
  }

  /** Interprets the status of a call that has failed. */
  Fault fault(Status status, Metadata trailers, boolean wasSent) {
    Fault fault = Fault.ofStatus(name, status, trailers, wasSent);
    long now = System.nanoTime();
    long due = redialAt.get();
    if (fault.code().equals(Fault.NOT_CONNECTED) && now - due >= 0 && redialAt.compareAndSet(due, now + REDIAL_EVERY.toNanos())) {
      timer.after(Duration.ZERO, channel::resetConnectBackoff);
    }
    return fault;
  }

  void close() {
    channel.shutdownNow();
  }
}
