package paycore.sdk;

import com.google.protobuf.Message;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * A client of a paycore cluster. Share one among all threads: their payments then share the frames of a gRPC session.
 *
 * <pre>{@code
 * try (PaycoreClient client = PaycoreClient.builder("http://127.0.0.1:7100").build()) {
 *   Posted posted = client.call(PaymentsGrpc.getTransferMethod(), request);
 * }
 * }</pre>
 *
 * <p>A write without an idempotency key gets a new one, which all its retries carry. While such a payment has an unknown outcome,
 * an identical one without a key is refused. To survive a restart, store your own key first, and set it in the request.
 */
public final class PaycoreClient implements AutoCloseable {
  private final Gateways gateways;
  private final Completer completer;
  private final Metadata credentials;
  private final Settings settings;
  private final boolean isView;

  private PaycoreClient(Gateways gateways, Completer completer, Metadata credentials, Settings settings, boolean isView) {
    this.gateways = gateways;
    this.completer = completer;
    this.credentials = credentials;
    this.settings = settings;
    this.isView = isView;
  }

  /** Begins a client of one or several gateways, such as {@code https://pay.internal:7100}. Commas may separate URLs too. */
  public static Builder builder(String... urls) {
    return new Builder(urls);
  }

  /**
   * Makes a call and waits for its outcome. An interrupted thread stops waiting, and a write's outcome is then unknown.
   *
   * @throws PaycoreException whose subclass tells whether the request may have been applied
   */
  public <Q extends Message, R extends Message> R call(MethodDescriptor<Q, R> method, Q request) {
    Operation<R> operation = Operation.of(method, request, settings);
    // No code of the application can hang on this future, so the network thread may complete it.
    CompletableFuture<R> result = Call.start(gateways, operation, settings.timeout(), (future, completion) -> completion.run());
    try {
      return result.get();
    } catch (ExecutionException e) {
      // The trace of a network thread would not show who has called.
      throw (PaycoreException) e.getCause().fillInStackTrace();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      result.cancel(false);
      Fault fault = Fault.unknown("the thread was interrupted", e);
      throw (operation.repetition() == Repetition.READ ? fault.withoutDoubt() : fault).toException(operation.key());
    }
  }

  /**
   * Starts a call. The future fails only with a {@link PaycoreException}, and completes on one of the client's threads.
   *
   * <p>This blocks only while 32,768 calls are in flight, for at most the timeout. Cancelling the future stops the retries, but the
   * request may still be applied.
   */
  public <Q extends Message, R extends Message> CompletableFuture<R> callAsync(MethodDescriptor<Q, R> method, Q request) {
    Operation<R> operation = Operation.of(method, request, settings);
    CompletableFuture<R> result = Call.start(gateways, operation, settings.timeout(), completer::complete);
    if (operation.repetition() != Repetition.READ) {
      completer.keepAliveFor(result);
    }
    return result;
  }

  /**
   * The rows of all pages of a list. Each page is a {@link #call}, made when the stream needs it.
   *
   * @param rows takes them from a page, such as {@code ListPostingsResponse::getPostingsList}
   */
  public <Q extends Message, R extends Message, T> Stream<T> list(MethodDescriptor<Q, R> method, Q request, Function<R, List<T>> rows) {
    if (Repetition.of(method, request.getDescriptorForType()) != Repetition.READ) {
      throw new IllegalArgumentException(method.getFullMethodName() + " is not a list; use PaycoreClient.call");
    }
    Pages<Q, R, T> pages = new Pages<>(request, page -> call(method, page), rows);
    return StreamSupport.stream(Spliterators.spliteratorUnknownSize(pages, Spliterator.ORDERED | Spliterator.NONNULL), false);
  }

  /** The responses of a streaming call, such as the feed. The call begins with the iteration. */
  public <Q extends Message, R extends Message> ServerStream<R> stream(MethodDescriptor<Q, R> method, Q request) {
    return new ServerStream<>(gateways, method, request, settings);
  }

  /** A view of this client with another timeout. Views share their connections, and closing a view does nothing. */
  public PaycoreClient withTimeout(Duration timeout) {
    return view(new Settings(timeout, settings.headers(), settings.device()));
  }

  /** A view that sends a header, such as {@code paycore-proof} or {@code traceparent}. Its calls do not share frames. */
  public PaycoreClient withHeader(String name, String value) {
    var key = Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    if (List.of("authorization", "paycore-tenant").contains(key.name()) && credentials.containsKey(key)
        && !credentials.get(key).equals(value)) {
      throw new IllegalArgumentException(name + " conflicts with the client's apiKey or tenant; leave it out, or build another client");
    }
    return view(new Settings(settings.timeout(), Settings.with(settings.headers(), name, value), settings.device()));
  }

  /** A view whose device signs each request that has an idempotency key, once and in the caller's thread. Name accounts by id. */
  public PaycoreClient withDevice(Device device) {
    return view(new Settings(settings.timeout(), settings.headers(), Objects.requireNonNull(device, "device")));
  }

  private PaycoreClient view(Settings changed) {
    return new PaycoreClient(gateways, completer, credentials, changed, true);
  }

  /** Waits until every future is complete, and up to 10 s more for callbacks. New calls and open streams get {@code CLIENT_CLOSED}. */
  @Override
  public void close() {
    if (!isView) {
      gateways.close();
      completer.close();
    }
  }

  /** The settings of a new client. */
  public static final class Builder {
    private final List<URI> urls;
    // Without this header, an older gateway's lists leave out the rows in a tenant's own assets.
    private Metadata credentials = Settings.with(new Metadata(), "paycore-assets", "1");
    private Duration timeout = Duration.ofSeconds(30);
    private ChannelCredentials tls;
    private boolean hasKey;
    private boolean allowsPlaintext;

    private Builder(String... urls) {
      this.urls = Arrays.stream(String.join(",", urls).split(",", -1)).map(String::strip).map(Builder::parse).toList();
    }

    /** Sends an API key, a customer session or a merchant key with every call. */
    public Builder apiKey(String key) {
      credentials = Settings.with(credentials, "authorization", "Bearer " + Objects.requireNonNull(key, "key"));
      hasKey = true;
      return this;
    }

    /** Lets the key go to another machine without TLS. */
    public Builder plaintext() {
      allowsPlaintext = true;
      return this;
    }

    /** Acts for a tenant, with an operator's key. */
    public Builder tenant(int tenant) {
      credentials = Settings.with(credentials, "paycore-tenant", Integer.toUnsignedString(tenant));
      return this;
    }

    /** Bounds a call with all its retries; 30 s by default. One attempt gets a third of it. */
    public Builder timeout(Duration callTimeout) {
      timeout = Objects.requireNonNull(callTimeout, "callTimeout");
      return this;
    }

    /** Trusts the certificate authorities in a PEM file instead of the JVM's. */
    public Builder trust(Path pem) {
      try {
        return tls(TlsChannelCredentials.newBuilder().trustManager(pem.toFile()).build());
      } catch (IOException e) {
        throw new UncheckedIOException("cannot read the certificate authority " + pem, e);
      }
    }

    /** Sets all of TLS, for a client certificate or a key store. It replaces {@link #trust}. */
    public Builder tls(ChannelCredentials channelCredentials) {
      tls = Objects.requireNonNull(channelCredentials, "channelCredentials");
      return this;
    }

    /** Creates the client, which connects on first use. */
    public PaycoreClient build() {
      Settings settings = new Settings(timeout, new Metadata(), null);
      for (URI url : urls) {
        if (tls != null && url.getScheme().equals("http")) {
          throw new IllegalArgumentException(url + " would not use the TLS settings; write https://");
        }
        if (hasKey && !allowsPlaintext && url.getScheme().equals("http") && !isLocal(url.getHost())) {
          throw new IllegalArgumentException(url + " would get the key without TLS; write https://, or call plaintext()");
        }
      }
      ChannelCredentials secure = tls == null ? TlsChannelCredentials.create() : tls;
      ChannelCredentials plain = InsecureChannelCredentials.create();
      Gateways gateways = new Gateways(urls, url -> url.getScheme().equals("https") ? secure : plain, credentials);
      return new PaycoreClient(gateways, new Completer(), credentials, settings, false);
    }

    /** Looks up no name. A host with an underscore is null. */
    private static boolean isLocal(String host) {
      try {
        InetAddress address = InetAddress.ofLiteral(Objects.requireNonNullElse(host, ""));
        return address.isLoopbackAddress() || address.isAnyLocalAddress();
      } catch (IllegalArgumentException isName) {
        return "localhost".equalsIgnoreCase(host);
      }
    }

    private static URI parse(String url) {
      String advice = "\"" + url + "\" is not a gateway's URL; write https://HOST:PORT or http://HOST:PORT"
          + (url.contains("_") ? ", with no underscore under TLS" : "");
      try {
        URI parsed = new URI(url);
        // URI finds no host in a name with an underscore, and Java's TLS cannot verify one.
        if (parsed.getHost() == null && !url.matches("http://[\\w.-]*_[\\w.-]*(:\\d{1,5})?/?") || !url.matches("https?://[^/?#@]+/?")) {
          throw new IllegalArgumentException(advice);
        }
        return parsed;
      } catch (URISyntaxException e) {
        throw new IllegalArgumentException(advice, e);
      }
    }
  }
}
