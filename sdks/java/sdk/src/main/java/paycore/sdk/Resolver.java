package paycore.sdk;

import io.grpc.Attributes;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.Status;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.Arrays;

/** Looks up a host with an underscore, which gRPC's own resolver refuses. */
final class Resolver extends NameResolver.Factory {
  @Override
  public String getDefaultScheme() {
    return "paycore";
  }

  @Override
  public NameResolver newNameResolver(URI target, NameResolver.Args args) {
    String authority = target.getPath().substring(1);
    String host = authority.split(":")[0];
    int port = Integer.parseInt(authority.split(":")[1]);
    return new NameResolver() {
      private Listener2 listener;
      private boolean isShutDown;

      @Override
      public String getServiceAuthority() {
        return authority;
      }

      @Override
      public void start(Listener2 results) {
        listener = results;
        refresh();
      }

      @Override
      @SuppressWarnings("deprecation") // Its successors differ between gRPC's releases.
      public void refresh() {
        // A lookup that fails after the shutdown still schedules a retry.
        if (isShutDown) {
          return;
        }
        args.getOffloadExecutor().execute(() -> {
          try {
            var addresses = Arrays.stream(InetAddress.getAllByName(host)).map(address -> new InetSocketAddress(address, port));
            listener.onAddresses(addresses.map(EquivalentAddressGroup::new).toList(), Attributes.EMPTY);
          } catch (UnknownHostException e) {
            listener.onError(Status.UNAVAILABLE.withDescription("cannot resolve " + host).withCause(e));
          }
        });
      }

      @Override
      public void shutdown() {
        isShutDown = true;
      }
    };
  }
}
