package paycore.sdk;

import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A gRPC call with one request, and one response or a stream of them.
 *
 * <p>The request is withheld until the call has a connection that knows its {@link Additions}. A gateway does nothing for a call
 * without a request, so one that ends before then was not applied.
 */
final class Exchange<Q extends Message, R> extends ClientCall.Listener<R> {
  interface Receiver<R> {
    default void opened() {}

    void received(R response);

    /** Is called once, and last. */
    void ended(Optional<Fault> fault);
  }

  private final Gateway gateway;
  private final Receiver<R> receiver;
  private final CompletableFuture<Connection> placed = new CompletableFuture<>();
  private final ClientCall<Q, R> call;
  private boolean wasSent;
  private boolean hasEnded;
  private Fault objection;

  Exchange(Gateway gateway, MethodDescriptor<Q, R> method, CallOptions options, Receiver<R> receiver) {
    this.gateway = gateway;
    this.receiver = receiver;
    call = gateway.newCall(method, options, placed::complete);
  }

  static <Q extends Message, W, R> void unary(Gateway gateway, Operation.Single<Q, W, R> single, long deadline, Gateway.Reply<R> reply) {
    CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
    Receiver<W> receiver = new Receiver<>() {
      private R response;

      // gRPC turns an exception here into a cancelled call, whose outcome is unknown.
      @Override
      public void received(W encoded) {
        response = single.decode().apply(encoded);
      }

      @Override
      public void ended(Optional<Fault> fault) {
        if (fault.isEmpty() && response != null) {
          reply.succeed(response);
        } else {
          reply.fail(fault.orElseGet(() -> Fault.unknown(gateway.name() + " sent no response", null)));
        }
      }
    };
    new Exchange<>(gateway, single.method(), options, receiver).start(single.request(), single.headers(), single.additions());
  }

  /** Starts the call, and asks for its first response. */
  void start(Q request, Metadata headers, Set<String> additions) {
    call.start(this, gateway.headers(headers));
    call.request(1);
    Runnable confirm = () -> placed.join().confirm(gateway, additions).thenAccept(verdict -> send(request, verdict));
    if (placed.isDone()) {
      confirm.run();
    } else {
      // Not within gRPC's callback, which comes while it is still building the stream.
      placed.thenRun(() -> gateway.timer().after(Duration.ZERO, confirm));
    }
  }

  void requestNext() {
    call.request(1);
  }

  synchronized void cancel(String why) {
    hasEnded = true;
    call.cancel(why, null);
  }

  private synchronized void send(Q request, Optional<Fault> verdict) {
    if (hasEnded) {
      return;
    }
    if (verdict.isPresent()) {
      objection = verdict.get();
      cancel("the request is withheld");
      return;
    }
    wasSent = true;
    call.sendMessage(request);
    call.halfClose();
  }

  @Override
  public void onHeaders(Metadata headers) {
    receiver.opened();
  }

  @Override
  public void onMessage(R response) {
    receiver.received(response);
  }

  @Override
  public void onClose(Status status, Metadata trailers) {
    Fault fault;
    synchronized (this) {
      hasEnded = true;
      fault = objection != null || status.isOk() ? objection : gateway.fault(status, trailers, wasSent);
    }
    receiver.ended(Optional.ofNullable(fault));
  }
}
