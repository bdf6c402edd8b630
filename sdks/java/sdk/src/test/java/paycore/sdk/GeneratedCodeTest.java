package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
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
import paycore.v1.PaymentsOuterClass.Request;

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

  /** A frame's command is chosen by the request's type, so a dry run that took a payment's request would pay. */
  @Test
  void eachCommandOfAFrameStandsForOneMethod() throws Exception {
    List<MethodDescriptor<?, ?>> methods = unaryMethods();
    for (FieldDescriptor command : Request.getDescriptor().getFields()) {
      assertEquals(1, methods.stream().filter(method -> requestOf(method) == command.getMessageType()).count(), command.getName());
    }
  }

  /** A new method that has no key fails this until it is listed as safe or unsafe to resend. */
  @Test
  void onlyTheKnownMethodsAreNeverResent() throws Exception {
    Set<String> once = unaryMethods().stream()
        .filter(method -> Repetition.of(method, requestOf(method)) == Repetition.ONCE)
        .map(MethodDescriptor::getBareMethodName)
        .collect(Collectors.toSet());
    assertEquals(Set.of("AdvanceClock", "CreateApiKey", "SetNodeCondition", "StartRush", "StartScaling", "StopRush"), once);
  }
}
