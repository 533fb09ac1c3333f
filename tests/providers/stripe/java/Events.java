import com.stripe.Stripe;
import com.stripe.model.Event;
import com.stripe.model.MetadataStore;
import com.stripe.net.Webhook;
import java.nio.file.Files;
import java.nio.file.Path;

/** Without arguments, prints the SDK's API version. With FOLDER SECRET URL, verifies each saved event and reads its typed object. */
public final class Events {
    public static void main(String[] args) throws Exception {
        if (args.length == 0) {
            System.out.println(Stripe.API_VERSION);
            return;
        }
        for (Path file : Files.newDirectoryStream(Path.of(args[0]), "*.json")) {
            String name = file.getFileName().toString().replaceFirst("\\.json$", "");
            String signature = Files.readString(file.resolveSibling(name + ".signature"));
            Event event = Webhook.constructEvent(Files.readString(file), signature, args[1]);
            // This is empty if the event has another API version.
            MetadataStore<?> object = (MetadataStore<?>) event.getDataObjectDeserializer().getObject().orElseThrow();
            boolean isRight = event.getType().equals(name) && "17".equals(object.getMetadata().get("order"));
            System.out.println((isRight ? "ok   " : "FAIL ") + "java event " + name);
        }
    }
}
