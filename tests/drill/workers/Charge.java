import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;

/** Charges a card at api.stripe.com. Proxy and certificates are Java's defaults. */
class Charge {
    public static void main(String[] arguments) throws Exception {
        var form = HttpRequest.BodyPublishers.ofString("amount=1099&currency=usd&source=tok_visa");
        var request = HttpRequest.newBuilder(URI.create("https://api.stripe.com/v1/charges"))
            .header("Authorization", "Bearer sk_test_drill")
            .header("Content-Type", "application/x-www-form-urlencoded")
            .POST(form)
            .build();
        System.out.println(HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString()).statusCode());
    }
}
