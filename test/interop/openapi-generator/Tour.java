import java.io.File;
import java.util.List;
import org.openapitools.client.ApiClient;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

/** Registers, locks and drains. The arguments are the agent's URL and a file with a value. */
public class Tour {
    static final long LOCK_FLAGS = 0x2ddccbc058a50c18L;

    public static void main(String[] args) throws Exception {
        var client = new ApiClient().setBasePath(args[0]);
        new ServicesApi(client).registerService(new ServiceRegistration().name("java").port(8080L), null);
        System.out.println("healthy " + healthy(client));

        var keys = new KeysApi(client);
        var session = new SessionsApi(client).createSession(null, new CreateSessionRequest().name("java")).getID();
        System.out.println("locked " + keys.writeKey("java/lock", new File(args[1]), LOCK_FLAGS, null, session, null, null, null));
        keys.deleteKey("java", null, null, null);
        var found = keys.readKey("java/lock", null, null, null, null, null, null, null, null, null, null, null, null, null);
        System.out.println("flags " + ((KeyValue) ((List<?>) found.getActualInstance()).get(0)).getFlags());
        keys.deleteKey("java", Presence.TRUE, null, null);

        var drain = new OverrideChange().node("generated").serviceID("java").maintenance("release");
        new OverridesApi(client).setOverride(new SetOverrideRequest(drain), null);
        System.out.println("healthy " + healthy(client));
    }

    static int healthy(ApiClient client) throws Exception {
        return new HealthApi(client)
            .listInstances("java", true, null, null, null, null, null, null, null, null, null, null, null, null, null, null, null, null)
            .size();
    }
}
