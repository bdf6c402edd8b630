package paycore.sdk;

import io.grpc.ChannelCredentials;
import io.grpc.Metadata;
import java.net.URI;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;

/** The gateways of a client, and what their calls share. A client stays with one gateway until an attempt fails there. */
final class Gateways {
  private final Timer timer = new Timer();
  private final Admission admission = new Admission();
  private final Unanswered unanswered = new Unanswered();
  private final AtomicInteger current = new AtomicInteger();
  private final List<Gateway> all;

  Gateways(List<URI> urls, Function<URI, ChannelCredentials> security, Metadata credentials) {
    all = urls.stream().map(url -> new Gateway(url, security.apply(url), credentials, timer)).toList();
  }

  Timer timer() {
    return timer;
  }

  Admission admission() {
    return admission;
  }

  Unanswered unanswered() {
    return unanswered;
  }

  int size() {
    return all.size();
  }

  /** The gateway in use, or the next one that is not ruled out. At least one is not. */
  Gateway choose(Set<Gateway> ruledOut) {
    int position = current.get();
    while (ruledOut.contains(all.get(position))) {
      position = (position + 1) % all.size();
    }
    return all.get(position);
  }

  /** Moves on from a gateway, unless another call has done so already. */
  void leave(Gateway failed) {
    int position = all.indexOf(failed);
    current.compareAndSet(position, (position + 1) % all.size());
  }

  void close() {
    admission.close();
    all.forEach(Gateway::close);
    timer.close();
  }
}
