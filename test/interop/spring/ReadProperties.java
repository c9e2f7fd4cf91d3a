import java.io.File;
import java.util.*;
import org.springframework.boot.bootstrap.DefaultBootstrapContext;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.properties.bind.*;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.core.env.*;
import tools.jackson.databind.ObjectMapper;

/**
 * Loads configuration as a starting application does. The first file has a list of settings, each saying where to
 * load from. The second file gets a list with the properties of each, or with the error. If the setting
 * `bind` lists names, it gets only those, as a bean would: in any spelling, and each list from one source.
 */
public class ReadProperties {
  public static void main(String[] files) throws Exception {
    var json = new ObjectMapper();
    var results = new ArrayList<Object>();
    for (Map<String, Object> settings : json.readValue(new File(files[0]), Map[].class)) {
      try {
        results.add(load(settings));
      } catch (RuntimeException error) {
        results.add(error.toString());
      }
    }
    json.writeValue(new File(files[1]), results);
  }

  static Map<String, String> load(Map<String, Object> settings) {
    var environment = new AbstractEnvironment() {};
    environment.setConversionService(new ApplicationConversionService());
    environment.setIgnoreUnresolvableNestedPlaceholders(true);
    environment.getPropertySources().addFirst(new MapPropertySource("settings", settings));
    ConfigDataEnvironmentPostProcessor.applyTo(environment, null, new DefaultBootstrapContext());
    environment.getPropertySources().remove("settings");
    var properties = new TreeMap<String, String>();
    if (settings.get("bind") instanceof List<?> names) {
      var binder = Binder.get(environment);
      for (var name : names)
        binder.bind((String) name, Bindable.listOf(String.class))
            .ifBound(items -> properties.put((String) name, String.join(",", items)));
      return properties;
    }
    for (var source : environment.getPropertySources())
      if (source instanceof EnumerablePropertySource<?> listed)
        for (var name : listed.getPropertyNames())
          if (!name.startsWith("spring.config.activate.")) properties.put(name, valueOf(environment, name));
    return properties;
  }

  /** A placeholder may refer to itself, and expect a command line to override it. */
  static String valueOf(Environment environment, String name) {
    try {
      return environment.getProperty(name);
    } catch (RuntimeException error) {
      return error.toString();
    }
  }
}
