package shop;

import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Tells its configuration and whom it has found, as it knows them at that moment. */
@SpringBootApplication
@RestController
public class Orders {
  private final Environment environment;
  private final DiscoveryClient discovery;

  Orders(Environment environment, DiscoveryClient discovery) {
    this.environment = environment;
    this.discovery = discovery;
  }

  public static void main(String[] args) {
    SpringApplication.run(Orders.class, args);
  }

  @GetMapping("/greeting")
  String greeting() {
    return environment.getProperty("greeting");
  }

  @GetMapping("/instances")
  List<String> instances() {
    return discovery.getInstances("orders").stream().map(each -> each.getUri().toString()).sorted().toList();
  }

  @GetMapping("/health")
  String health() {
    return "takes " + environment.getProperty("basket.limit", Integer.class, 10) + " items";
  }
}
