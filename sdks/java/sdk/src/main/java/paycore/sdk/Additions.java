package paycore.sdk;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.grpc.Metadata;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * Finds what an older gateway would drop from a request before it executed the rest.
 *
 * <p>An addition is a field or enum value that some release lacks. It is named as gRPC server reflection names it.
 */
final class Additions {
  private static final Metadata.Key<String> REASON = Metadata.Key.of("paycore-reason", Metadata.ASCII_STRING_MARSHALLER);

  /** Reflection shows no headers, so the service that came with {@link #REASON} stands for it. */
  private static final String REASON_SERVICE = "paycore.v1.AuditLog";

  private static final Set<String> LISTED =
      Tables.rows("additions.txt").stream().filter(row -> !row.contains(": harmless")).collect(Collectors.toUnmodifiableSet());

  /** The fields of each message that are, or can contain, an addition. */
  private static final Map<Descriptor, List<FieldDescriptor>> SUSPECTS = new ConcurrentHashMap<>();

  private Additions() {}

  static Set<String> of(Message request, Metadata headers) {
    Set<String> found = new TreeSet<>();
    find(request, found);
    if (headers.containsKey(REASON)) {
      found.add(REASON_SERVICE);
    }
    return found;
  }

  private static void find(Message message, Set<String> found) {
    for (FieldDescriptor field : SUSPECTS.computeIfAbsent(message.getDescriptorForType(), Additions::suspects)) {
      if (field.isRepeated() ? message.getRepeatedFieldCount(field) == 0 : !message.hasField(field)) {
        continue;
      }
      addIfListed(field.getFullName(), found);
      for (Object value : field.isRepeated() ? (List<?>) message.getField(field) : List.of(message.getField(field))) {
        if (value instanceof Message inner) {
          find(inner, found);
        } else if (value instanceof EnumValueDescriptor constant) {
          addIfListed(constant.getType().getFullName() + "." + constant.getName(), found);
        }
      }
    }
  }

  private static void addIfListed(String name, Set<String> found) {
    if (LISTED.contains(name)) {
      found.add(name);
    }
  }

  private static List<FieldDescriptor> suspects(Descriptor type) {
    Set<FieldDescriptor.JavaType> containers = Set.of(FieldDescriptor.JavaType.MESSAGE, FieldDescriptor.JavaType.ENUM);
    return type.getFields().stream()
        .filter(field -> LISTED.contains(field.getFullName()) || containers.contains(field.getJavaType()))
        .toList();
  }
}
