package paycore.v1;

import com.google.protobuf.Descriptors.FieldDescriptor;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * Hides sensitive fields from {@code toString}.
 *
 * <p>Protobuf makes that method final, and ignores {@code debug_redact} in it. It reads a message only through
 * {@code getAllFields}, so the build overrides that. Every other caller, such as a JSON printer, needs the real values.
 */
final class Redaction {
  private static final String PLACEHOLDER = "(redacted)";

  private Redaction() {}

  static Map<FieldDescriptor, Object> whilePrinting(Map<FieldDescriptor, Object> fields) {
    if (fields.keySet().stream().noneMatch(Redaction::isSensitive) || !isPrinting()) {
      return fields;
    }
    Map<FieldDescriptor, Object> shown = new TreeMap<>(fields);
    shown.keySet().removeIf(field -> isSensitive(field) && (field.isRepeated() || field.getType() != FieldDescriptor.Type.STRING));
    shown.replaceAll((field, value) -> isSensitive(field) ? PLACEHOLDER : value);
    return Collections.unmodifiableMap(shown);
  }

  private static boolean isSensitive(FieldDescriptor field) {
    return field.getOptions().getExtension(Options.field).getSensitive();
  }

  /** Whether the program has entered protobuf through a {@code toString}. */
  private static boolean isPrinting() {
    return StackWalker.getInstance().walk(frames -> frames
        .takeWhile(frame -> frame.getClassName().startsWith("paycore.v1.") || frame.getClassName().startsWith("com.google.protobuf."))
        .anyMatch(frame -> frame.getMethodName().equals("toString")));
  }
}
