package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.grpc.ServiceDescriptor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class GeneratedCodeTest {
  private static final Path PROTOS = Path.of("../../../crates/wire/proto/paycore/v1");

  /** A changed option, a moved message, or a new one with the name of its file would rename a user's classes. */
  @Test
  void theClassesOfEveryReleaseKeepTheirNames() {
    List<String> released = Tables.rows("/released-classes.txt");
    assertFalse(released.isEmpty());
    Stream<String> missing = released.stream().filter(name -> getClass().getResource("/" + name.replace('.', '/') + ".class") == null);
    assertEquals(List.of(), missing.toList());
  }

  /** A new method that has no key fails this until somebody has decided whether it may be resent. */
  @Test
  void onlyTheKnownMethodsAreNeverResent() throws Exception {
    List<String> services = new ArrayList<>();
    try (Stream<Path> files = Files.list(PROTOS)) {
      for (Path file : files.toList()) {
        Pattern.compile("(?m)^service (\\w+)").matcher(Files.readString(file)).results().forEach(found -> services.add(found.group(1)));
      }
    }
    Set<String> once = new TreeSet<>();
    for (String name : services) {
      var service = (ServiceDescriptor) Class.forName("paycore.v1." + name + "Grpc").getMethod("getServiceDescriptor").invoke(null);
      for (MethodDescriptor<?, ?> method : service.getMethods()) {
        var request = (Message) ((MethodDescriptor.PrototypeMarshaller<?>) method.getRequestMarshaller()).getMessagePrototype();
        boolean isUnary = method.getType() == MethodDescriptor.MethodType.UNARY;
        if (isUnary && Repetition.of(method, request.getDescriptorForType()) == Repetition.ONCE) {
          once.add(method.getBareMethodName());
        }
      }
    }
    assertEquals(Set.of("AdvanceClock", "CreateApiKey", "SetNodeCondition", "StartRush", "StartScaling", "StopRush"), once);
  }
}
