package paycore.sdk;

import com.google.protobuf.ByteString;
import com.google.protobuf.Empty;
import com.google.protobuf.UnknownFieldSet;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.ClientTransportFilter;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.protobuf.ProtoUtils;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * One TCP connection, and the {@link Additions} that its gateway has confirmed by server reflection.
 *
 * <p>gRPC reconnects without notice, and another release may then answer at the same address. So an answer holds only for the
 * connection that gave it, and a request is written only once its connection is known.
 */
final class Connection {
  /** Gives each new transport its {@code Connection}. */
  static final ClientTransportFilter FILTER = new ClientTransportFilter() {
    @Override
    public Attributes transportReady(Attributes attributes) {
      return attributes.toBuilder().set(KEY, new Connection()).build();
    }
  };

  /** One field of the question and one of the answer are used, which is not worth a dependency on their classes. */
  static final MethodDescriptor<Empty, Empty> REFLECTION = MethodDescriptor
      .newBuilder(ProtoUtils.marshaller(Empty.getDefaultInstance()), ProtoUtils.marshaller(Empty.getDefaultInstance()))
      .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
      .setFullMethodName("grpc.reflection.v1.ServerReflection/ServerReflectionInfo")
      .build();

  /** The number of {@code file_containing_symbol} in the question, and of {@code file_descriptor_response} in the answer. */
  static final int SYMBOL_FIELD = 4;

  private static final Attributes.Key<Connection> KEY = Attributes.Key.create("paycore.connection");

  /** As long as a keep-alive ping may take. It leaves a call time for the next gateway. */
  private static final Duration ANSWER_MAX = Duration.ofSeconds(3);

  /** A no is soon forgotten, because a proxy may keep the connection while its gateway is upgraded. */
  private static final Duration NO_HOLDS = Duration.ofSeconds(1);

  private static final CompletableFuture<Optional<Fault>> CONFIRMED = CompletableFuture.completedFuture(Optional.empty());

  private final Map<String, CompletableFuture<Optional<Fault>>> answers = new ConcurrentHashMap<>();

  static ClientStreamTracer.Factory tracer(Consumer<Connection> placed) {
    return new ClientStreamTracer.Factory() {
      @Override
      public ClientStreamTracer newClientStreamTracer(ClientStreamTracer.StreamInfo info, Metadata headers) {
        return new ClientStreamTracer() {
          @Override
          public void streamCreated(Attributes transport, Metadata streamHeaders) {
            // A transport that has just died has no attributes. What nobody shares can confirm nothing.
            Connection connection = transport.get(KEY);
            placed.accept(connection == null ? new Connection() : connection);
          }
        };
      }
    };
  }

  /** Yields why a request with these additions may not use this connection, if so. A burst of calls asks once. */
  CompletableFuture<Optional<Fault>> confirm(Gateway gateway, Set<String> additions) {
    CompletableFuture<Optional<Fault>> all = CONFIRMED;
    for (String name : additions) {
      all = all.thenCombine(answer(gateway, name), (first, second) -> first.or(() -> second));
    }
    return all;
  }

  private CompletableFuture<Optional<Fault>> answer(Gateway gateway, String name) {
    CompletableFuture<Optional<Fault>> answer = new CompletableFuture<>();
    CompletableFuture<Optional<Fault>> earlier = answers.putIfAbsent(name, answer);
    if (earlier != null) {
      return earlier;
    }
    answer.thenAccept(objection -> objection.ifPresent(
        fault -> gateway.timer().after(fault.rulesOutGateway() ? NO_HOLDS : Duration.ZERO, () -> answers.remove(name))));
    new Question(gateway, name, answer).ask();
    return answer;
  }

  private final class Question extends ClientCall.Listener<Empty> {
    private final Gateway gateway;
    private final String name;
    private final CompletableFuture<Optional<Fault>> answer;
    private volatile Connection answerer;
    private boolean isKnown;

    Question(Gateway gateway, String name, CompletableFuture<Optional<Fault>> answer) {
      this.gateway = gateway;
      this.name = name;
      this.answer = answer;
    }

    void ask() {
      CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(ANSWER_MAX.toMillis(), TimeUnit.MILLISECONDS);
      ClientCall<Empty, Empty> call = gateway.newCall(REFLECTION, options, connection -> answerer = connection);
      var symbol = UnknownFieldSet.Field.newBuilder().addLengthDelimited(ByteString.copyFromUtf8(name)).build();
      call.start(this, gateway.headers(new Metadata()));
      call.request(1);
      call.sendMessage(Empty.newBuilder().setUnknownFields(UnknownFieldSet.newBuilder().addField(SYMBOL_FIELD, symbol).build()).build());
      call.halfClose();
    }

    @Override
    public void onMessage(Empty response) {
      isKnown = response.getUnknownFields().hasField(SYMBOL_FIELD);
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      answer.complete(objection(status, trailers));
    }

    private Optional<Fault> objection(Status status, Metadata trailers) {
      if (status.getCode() == Status.Code.UNIMPLEMENTED) {
        String advice = "; a proxy must pass on gRPC server reflection";
        return Optional.of(Fault.tooOld(gateway.name() + " cannot confirm that it knows " + name + advice));
      }
      if (!status.isOk() && status.getCode() != Status.Code.NOT_FOUND) {
        return Optional.of(gateway.fault(status, trailers, false).withoutDoubt());
      }
      if (answerer != Connection.this) {
        return Optional.of(Fault.unsent("the connection to " + gateway.name() + " was replaced", null));
      }
      return isKnown ? Optional.empty() : Optional.of(Fault.tooOld(gateway.name() + " does not know " + name + "; upgrade it"));
    }
  }
}
