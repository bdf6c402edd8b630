package paycore.sdk;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import paycore.v1.PaymentsOuterClass.BatchedCall;
import paycore.v1.PaymentsOuterClass.MultiTransferRequest;
import paycore.v1.PaymentsOuterClass.Request;
import paycore.v1.SignedCallsGrpc;
import paycore.v1.SignedCallsOuterClass.SignedRequest;

/**
 * A request with its key and signature, which every attempt sends unchanged.
 *
 * @param key the idempotency key, or null
 * @param single the request as a gRPC call of its own
 * @param framed the request as an item of a frame, or null if it cannot be one
 * @param payment null unless the request moves money again under each new key
 */
record Operation<R>(Repetition repetition, String key, Single<?, ?, R> single, Framed framed, Unanswered.Payment payment) {
  /** A larger request gains nothing from a frame. With this bound, a frame and its last request stay under 4 MiB. */
  private static final int FRAMED_BYTES_MAX = 64 << 10;

  /** The field of a frame's item that takes each type of request. Every such method answers with {@code Posted}. */
  private static final Map<Descriptor, FieldDescriptor> COMMANDS = Request.getDescriptor().getFields().stream()
      .filter(field -> field.getNumber() != Request.SIGNED_FIELD_NUMBER && field.getNumber() != Request.CALL_FIELD_NUMBER)
      .collect(Collectors.toUnmodifiableMap(FieldDescriptor::getMessageType, field -> field));

  /** The paths of the methods that a {@link BatchedCall} can name. */
  private static final Set<String> BATCHED = Set.copyOf(Tables.rows("batched_methods.txt"));

  private static final Set<String> SIGNED_IN_FRAMES = Set.of("Transfer", "MultiTransfer", "PlaceHold", "CreateEnvelope");

  /** The first release took these commands in a frame, so there is no need to ask a gateway about them. */
  private static final int FIRST_COMMANDS_MAX = Request.RETURN_OFFER_FIELD_NUMBER;

  record Single<Q extends Message, W, R>(
      MethodDescriptor<Q, W> method, Q request, Metadata headers, Set<String> additions, Function<W, R> decode) {
    @SuppressWarnings("unchecked") // A part of a batch has the batch's class.
    Single<Q, W, R> with(Message part) {
      return new Single<>(method, (Q) part, headers, additions, decode);
    }
  }

  record Framed(Request request, Set<String> additions) {}

  static <Q extends Message, R extends Message> Operation<R> of(MethodDescriptor<Q, R> method, Q given, Settings settings) {
    if (method.getType() != MethodDescriptor.MethodType.UNARY) {
      throw new IllegalArgumentException(method.getFullMethodName() + " is a stream; use PaycoreClient.stream");
    }
    Descriptor type = given.getDescriptorForType();
    Repetition repetition = Repetition.of(method, type);
    Q request = given;
    String key = null;
    if (repetition == Repetition.KEYED) {
      key = Fields.text(given, Repetition.KEY_FIELD);
      if (key.isEmpty()) {
        key = IdempotencyKeys.create();
        request = Fields.with(given, Repetition.KEY_FIELD, key);
      }
    }
    Unanswered.Payment payment = Unanswered.Payment.of(method, given, key);
    Metadata headers = settings.headers();
    Set<String> additions = Additions.of(request, headers);
    // A session has one set of headers for all its frames.
    boolean fitsFrame = headers.keys().isEmpty() && request.getSerializedSize() <= FRAMED_BYTES_MAX;
    if (settings.device() == null || key == null) {
      Framed framed = fitsFrame ? frame(method, request, additions) : null;
      return new Operation<>(repetition, key, new Single<>(method, request, headers, additions, response -> response), framed, payment);
    }
    SignedRequest signed = settings.device().sign("/" + method.getFullMethodName(), request.toByteString());
    FieldDescriptor command = Request.getDescriptor().findFieldByNumber(Request.SIGNED_FIELD_NUMBER);
    Framed framed = fitsFrame && SIGNED_IN_FRAMES.contains(method.getBareMethodName()) ? frame(command, signed, additions) : null;
    Single<?, ?, R> single = new Single<>(
        SignedCallsGrpc.getSendSignedMethod(), signed, headers, additions, answer -> method.parseResponse(answer.getResponse().newInput()));
    return new Operation<>(repetition, key, single, framed, payment);
  }

  /** This batch with only some of its items. */
  Operation<R> with(Message part) {
    return new Operation<>(repetition, key, single.with(part), framed, payment);
  }

  /** An older gateway names only a mask of returned legs, which can look like that of a single transfer. */
  boolean hasLegs() {
    return single.request() instanceof MultiTransferRequest
        || single.request() instanceof SignedRequest signed && signed.getMethod().endsWith("/MultiTransfer");
  }

  /** Protobuf writes every lone surrogate as "?", which would merge different keys. */
  boolean hasBrokenKey() {
    return key != null ? hasBrokenKey(Repetition.KEY_FIELD, key) : hasBrokenKey("", single.request());
  }

  private static boolean hasBrokenKey(String name, Object value) {
    if (value instanceof Message message) {
      return message.getAllFields().entrySet().stream().anyMatch(field -> hasBrokenKey(field.getKey().getName(), field.getValue()));
    }
    return value instanceof List<?> items ? items.stream().anyMatch(item -> hasBrokenKey(name, item))
        : name.contains(Repetition.KEY_FIELD) && value.toString().codePoints().anyMatch(c -> Character.getType(c) == Character.SURROGATE);
  }

  /** Null if no frame takes the method. */
  private static Framed frame(MethodDescriptor<?, ?> method, Message request, Set<String> additions) {
    FieldDescriptor command = COMMANDS.get(request.getDescriptorForType());
    if (command != null) {
      return frame(command, request, additions);
    }
    String path = "/" + method.getFullMethodName();
    if (!BATCHED.contains(path)) {
      return null;
    }
    BatchedCall call = BatchedCall.newBuilder().setMethod(path).setRequest(request.toByteString()).build();
    return frame(Request.getDescriptor().findFieldByNumber(Request.CALL_FIELD_NUMBER), call, additions);
  }

  private static Framed frame(FieldDescriptor command, Message request, Set<String> additions) {
    Set<String> needed = new TreeSet<>(additions);
    if (command.getNumber() > FIRST_COMMANDS_MAX) {
      needed.add(command.getFullName());
    }
    return new Framed(Request.newBuilder().setField(command, request).build(), needed);
  }
}
