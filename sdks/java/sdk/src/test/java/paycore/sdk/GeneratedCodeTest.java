package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.grpc.MethodDescriptor;
import io.grpc.ServiceDescriptor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import paycore.v1.CustomersOuterClass.SetPasswordRequest;
import paycore.v1.EventsOuterClass.EndpointHeader;
import paycore.v1.EventsOuterClass.SetEndpointRequest;
import paycore.v1.Options;
import paycore.v1.PaymentsOuterClass.Request;
import paycore.v1.TransfersOuterClass.ListTransfersRequest;

class GeneratedCodeTest {
  private static final Path PROTOS = Path.of("../../../crates/wire/proto/paycore/v1");

  /** A changed option, a moved message, or a new one with the name of its file would rename a user's classes. */
  @Test
  void theClassesOfTheLastReleaseKeepTheirNames() {
    List<String> released = Tables.rows("/released-classes.txt");
    assertFalse(released.isEmpty());
    Stream<String> missing = released.stream().filter(name -> getClass().getResource("/" + name.replace('.', '/') + ".class") == null);
    assertEquals(List.of(), missing.toList());
  }

  private static List<MethodDescriptor<?, ?>> unaryMethods() throws Exception {
    List<String> services = new ArrayList<>();
    try (Stream<Path> files = Files.list(PROTOS)) {
      for (Path file : files.toList()) {
        Pattern.compile("(?m)^service (\\w+)").matcher(Files.readString(file)).results().forEach(found -> services.add(found.group(1)));
      }
    }
    List<MethodDescriptor<?, ?>> methods = new ArrayList<>();
    for (String name : services) {
      var service = (ServiceDescriptor) Class.forName("paycore.v1." + name + "Grpc").getMethod("getServiceDescriptor").invoke(null);
      methods.addAll(service.getMethods());
    }
    return methods.stream().filter(method -> method.getType() == MethodDescriptor.MethodType.UNARY).toList();
  }

  private static Descriptor requestOf(MethodDescriptor<?, ?> method) {
    var marshaller = (MethodDescriptor.PrototypeMarshaller<?>) method.getRequestMarshaller();
    return ((Message) marshaller.getMessagePrototype()).getDescriptorForType();
  }

  @Test
  void noRequestOrResponsePrintsASensitiveField() throws Exception {
    String secret = "834159";
    int checked = 0;
    for (MethodDescriptor<?, ?> method : unaryMethods()) {
      for (var marshaller : List.of(method.getRequestMarshaller(), method.getResponseMarshaller())) {
        Message empty = (Message) ((MethodDescriptor.PrototypeMarshaller<?>) marshaller).getMessagePrototype();
        for (FieldDescriptor field : empty.getDescriptorForType().getFields()) {
          if (field.getOptions().getExtension(Options.field).getSensitive()) {
            Object value = field.getType() == FieldDescriptor.Type.BYTES ? ByteString.copyFromUtf8(secret) : secret;
            Message.Builder builder = empty.toBuilder().setField(field, field.isRepeated() ? List.of(value) : value);
            assertFalse((builder + " " + builder.build()).contains(secret), field.getFullName());
            assertTrue(TextFormat.printer().printToString(builder.build()).contains(secret), field.getFullName());
            checked++;
          }
        }
      }
    }
    assertTrue(checked > 30, checked + " fields");
    var request = SetPasswordRequest.newBuilder().setAccount("acc_lin").setNewPassword(secret).build();
    assertEquals("account: \"acc_lin\"\nnew_password: \"(redacted)\"\n", request.toString());
    assertFalse(SetEndpointRequest.newBuilder().setHeader(EndpointHeader.newBuilder().setValue(secret)).toString().contains(secret));
  }

  /** The gateway can refuse an empty filter only if it is sent. */
  @Test
  void anEmptyFilterDiffersFromNone() {
    assertFalse(ListTransfersRequest.newBuilder().setAccount("").build().toByteString().isEmpty());
  }

  /** A frame's command is chosen by the request's type, so a dry run that took a payment's request would pay. */
  @Test
  void eachCommandOfAFrameStandsForOneMethod() throws Exception {
    List<MethodDescriptor<?, ?>> methods = unaryMethods();
    for (FieldDescriptor command : Request.getDescriptor().getFields()) {
      long taking = methods.stream().filter(method -> requestOf(method) == command.getMessageType()).count();
      assertEquals(command.getNumber() == Request.CALL_FIELD_NUMBER ? 0 : 1, taking, command.getName());
    }
  }

  /** A new method that has no key fails this until it is listed as safe or unsafe to resend. */
  @Test
  void onlyTheKnownMethodsAreNeverResent() throws Exception {
    Set<String> once = unaryMethods().stream()
        .filter(method -> Repetition.of(method, requestOf(method)) == Repetition.ONCE)
        .map(MethodDescriptor::getBareMethodName)
        .collect(Collectors.toSet());
    assertEquals(Set.of("AdvanceClock", "CreateApiKey", "CountRiskFindings", "RecoverCards",
        "SetNodeCondition", "StartRush", "StartScaling", "StopRush"), once);
  }
}
