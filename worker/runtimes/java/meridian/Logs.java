package meridian;

import meridian.Channel.Kind;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.LoggerContext;
import org.apache.logging.log4j.core.appender.AbstractAppender;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.layout.PatternLayout;

/** Sends the function's log, and the warnings of Pulsar's runtime, to the worker. */
final class Logs extends AbstractAppender {
    private Logs() {
        super("worker", null, PatternLayout.newBuilder().withPattern("%m%n%ex").build(), true, null);
    }

    static void install() {
        var root = LoggerContext.getContext(false).getConfiguration().getRootLogger();
        root.getAppenders().keySet().forEach(root::removeAppender);
        var appender = new Logs();
        appender.start();
        root.addAppender(appender, null, null);
        Configurator.setRootLevel(Level.INFO);
        Configurator.setLevel("org.apache.pulsar", Level.WARN);
        Configurator.setLevel("com.scurrilous.circe", Level.WARN);
    }

    @Override
    public void append(LogEvent event) {
        Kind kind = switch (event.getLevel().getStandardLevel()) {
            case FATAL, ERROR -> Kind.ERROR;
            case WARN -> Kind.WARN;
            case INFO -> Kind.INFO;
            default -> Kind.DEBUG;
        };
        Channel.send(kind, getLayout().toSerializable(event).toString());
    }
}
