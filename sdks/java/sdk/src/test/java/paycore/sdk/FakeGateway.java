package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import com.google.rpc.ErrorInfo;
import io.grpc.HandlerRegistry;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.StatusProto;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.Outcome;
import paycore.v1.PaymentsOuterClass.SessionRequest;
import paycore.v1.PaymentsOuterClass.SessionResponse;

/** A gateway on loopback that answers reflection itself, and hands every other message to the test. */
final class FakeGateway implements AutoCloseable {
  /** The names that its release does not have. */
  final Set<String> lacks = ConcurrentHashMap.newKeySet();
  final AtomicInteger questions = new AtomicInteger();
  volatile StatusRuntimeException sessionRefusal;
  volatile boolean hasReflection = true;

  private final BlockingQueue<Received> received = new LinkedBlockingQueue<>();
  private final Server server;

  FakeGateway() {
    this(0);
  }

  FakeGateway(int port, String... lacking) {
    lacks.addAll(List.of(lacking));
    HandlerRegistry everything = new HandlerRegistry() {
      @Override
      public ServerMethodDefinition<?, ?> lookupMethod(String name, String authority) {
        // An empty message keeps all fields of any other.
        return ServerMethodDefinition.create(Connection.REFLECTION.toBuilder().setFullMethodName(name).build(), FakeGateway.this::serve);
      }
    };
    try {
      server = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", port)).fallbackHandlerRegistry(everything).build().start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static StatusRuntimeException coded(Status.Code status, String code, Message... details) {
    var error = com.google.rpc.Status.newBuilder().setCode(status.value()).setMessage("no");
    error.addDetails(Any.pack(ErrorInfo.newBuilder().setDomain("paycore").setReason(code).build()));
    for (Message detail : details) {
      error.addDetails(Any.pack(detail));
    }
    return StatusProto.toStatusRuntimeException(error.build());
  }

  int port() {
    return server.getPort();
  }

  String url() {
    return "http://127.0.0.1:" + port();
  }

  /** Waits for the next message, which must be of this method. */
  Received next(MethodDescriptor<?, ?> method) throws InterruptedException {
    Received next = received.poll(60, TimeUnit.SECONDS);
    assertNotNull(next, "no message came");
    assertEquals(method.getFullMethodName(), next.call.getMethodDescriptor().getFullMethodName());
    return next;
  }

  Received nextFrame() throws InterruptedException {
    return next(PaymentsGrpc.getSessionMethod());
  }

  int unread() {
    return received.size();
  }

  @Override
  public void close() {
    try {
      server.shutdownNow().awaitTermination(60, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private ServerCall.Listener<Empty> serve(ServerCall<Empty, Empty> call, Metadata headers) {
    String method = call.getMethodDescriptor().getBareMethodName();
    if (method.equals("Session") && sessionRefusal != null) {
      call.close(sessionRefusal.getStatus(), sessionRefusal.getTrailers());
    } else {
      call.sendHeaders(new Metadata());
      call.request(Integer.MAX_VALUE);
    }
    return new ServerCall.Listener<>() {
      @Override
      public void onMessage(Empty message) {
        Received next = new Received(call, headers, message);
        if (method.equals("ServerReflectionInfo")) {
          reflect(next);
        } else {
          received.add(next);
        }
      }
    };
  }

  private void reflect(Received question) {
    questions.incrementAndGet();
    String name = question.message.getUnknownFields().getField(Connection.SYMBOL_FIELD).getLengthDelimitedList().get(0).toStringUtf8();
    if (!hasReflection || lacks.contains(name)) {
      question.fail((hasReflection ? Status.NOT_FOUND : Status.UNIMPLEMENTED).asRuntimeException());
      return;
    }
    var file = UnknownFieldSet.Field.newBuilder().addLengthDelimited(ByteString.EMPTY).build();
    var answer = UnknownFieldSet.newBuilder().addField(Connection.SYMBOL_FIELD, file).build();
    question.respond(Empty.newBuilder().setUnknownFields(answer).build());
  }

  record Received(ServerCall<Empty, Empty> call, Metadata headers, Empty message) {
    <Q> Q request(MethodDescriptor<Q, ?> method) {
      return method.parseRequest(message.toByteString().newInput());
    }

    SessionRequest frame() {
      return request(PaymentsGrpc.getSessionMethod());
    }

    String header(String name) {
      return headers.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER));
    }

    void send(Message response) {
      call.sendMessage(Connection.REFLECTION.parseResponse(response.toByteString().newInput()));
    }

    void respond(Message response) {
      send(response);
      call.close(Status.OK, new Metadata());
    }

    void answer(List<Outcome> outcomes) {
      send(SessionResponse.newBuilder().setId(frame().getId()).addAllOutcomes(outcomes).build());
    }

    void answerAll(Outcome outcome) {
      answer(Collections.nCopies(frame().getRequestsCount(), outcome));
    }

    void fail(StatusRuntimeException error) {
      call.close(error.getStatus(), error.getTrailers() == null ? new Metadata() : error.getTrailers());
    }

    /** Ends the call as a proxy would, with no error code. */
    void cut() {
      fail(Status.UNAVAILABLE.withDescription("upstream reset").asRuntimeException());
    }
  }
}
