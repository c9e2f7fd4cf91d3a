import com.google.protobuf.StringValue;
import io.grpc.*;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCalls;
import io.grpc.xds.*;
import java.util.*;
import java.util.concurrent.TimeUnit;

/** A client, and with an address also a server. peers.ts describes its input and output. */
class Peer {
  static final StringValue EMPTY = StringValue.getDefaultInstance();

  static MethodDescriptor<StringValue, StringValue> method(String path) {
    return MethodDescriptor.newBuilder(ProtoUtils.marshaller(EMPTY), ProtoUtils.marshaller(EMPTY))
        .setType(MethodDescriptor.MethodType.UNARY).setFullMethodName(path.substring(1)).build();
  }

  static void serve(String address) throws Exception {
    var service = ServerServiceDefinition.builder("shop.Shop");
    for (var name : List.of("Name", "Admin"))
      service.addMethod(method("/shop.Shop/" + name), ServerCalls.asyncUnaryCall((request, answers) -> {
        answers.onNext(StringValue.of("java"));
        answers.onCompleted();
      }));
    // The builder takes no host.
    int port = Integer.parseInt(address.split(":")[1]);
    XdsServerBuilder.forPort(port, XdsServerCredentials.create(InsecureServerCredentials.create()))
        .addService(service.build()).build().start();
  }

  public static void main(String[] args) throws Exception {
    if (args.length > 0) serve(args[0]);
    var credentials = XdsChannelCredentials.create(InsecureChannelCredentials.create());
    var channels = new HashMap<String, Channel>();
    for (var in = new Scanner(System.in); in.hasNext(); System.out.println()) {
      var channel = channels.computeIfAbsent(in.next(), target -> Grpc.newChannelBuilder(target, credentials).build());
      var method = method(in.next());
      for (int left = in.nextInt(); left > 0; left--) {
        var options = CallOptions.DEFAULT.withDeadlineAfter(10, TimeUnit.SECONDS);
        try {
          System.out.print(ClientCalls.blockingUnaryCall(channel, method, options, EMPTY).getValue() + " ");
        } catch (StatusRuntimeException error) {
          System.err.println(error + " " + error.getCause());
          System.out.print(error.getStatus().getCode().value() + " ");
        }
      }
    }
  }
}
