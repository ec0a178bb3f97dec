import jakarta.jms.BytesMessage;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.DeliveryMode;
import jakarta.jms.Destination;
import jakarta.jms.InvalidClientIDException;
import jakarta.jms.InvalidDestinationException;
import jakarta.jms.JMSConsumer;
import jakarta.jms.JMSContext;
import jakarta.jms.JMSException;
import jakarta.jms.MapMessage;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.ObjectMessage;
import jakarta.jms.Queue;
import jakarta.jms.QueueBrowser;
import jakarta.jms.Session;
import jakarta.jms.StreamMessage;
import jakarta.jms.TemporaryQueue;
import jakarta.jms.TemporaryTopic;
import jakarta.jms.TextMessage;
import jakarta.jms.Topic;
import java.util.ArrayList;
import java.util.Enumeration;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Uses the JMS API with Qpid JMS's default settings, as a program for ActiveMQ does. The argument is the broker's URL. */
public final class JmsProgram {
    private static final long TIMEOUT_MS = 20_000;
    private static ConnectionFactory factory;
    private static int failures;

    private interface Check {
        void run(Connection connection, Session session) throws Exception;
    }

    private interface Call {
        void run() throws JMSException;
    }

    public static void main(String[] arguments) {
        factory = new JmsConnectionFactory(arguments[0]);
        run("message types", JmsProgram::messageTypes);
        run("headers", JmsProgram::headers);
        run("selectors and browsers", JmsProgram::selectorsAndBrowsers);
        run("redelivery", JmsProgram::redelivery);
        run("dead letters", (connection, session) -> deadLetters(arguments[0], session));
        run("transactions", JmsProgram::transactions);
        run("topics", JmsProgram::topics);
        run("durable subscriptions", JmsProgram::durableSubscriptions);
        run("shared subscriptions", JmsProgram::sharedSubscriptions);
        run("temporary destinations", JmsProgram::temporaryDestinations);
        run("delay and expiry", JmsProgram::delayAndExpiry);
        run("simplified API", JmsProgram::simplifiedApi);
        System.exit(failures);
    }

    private static void run(String name, Check check) {
        try (Connection connection = connect(null)) {
            check.run(connection, connection.createSession());
            System.out.println("passed: " + name);
        } catch (Exception | AssertionError error) {
            error.printStackTrace();
            failures++;
        }
    }

    private static void messageTypes(Connection connection, Session session) throws JMSException {
        byte[] large = new byte[1_000_000];
        new Random(1).nextBytes(large);
        BytesMessage bytes = session.createBytesMessage();
        bytes.writeBytes(large);
        MapMessage map = session.createMapMessage();
        map.setShort("count", (short) 3);
        StreamMessage stream = session.createStreamMessage();
        stream.writeChar('x');
        UUID object = UUID.randomUUID();
        Queue queue = session.createQueue("TEST.TYPES");
        MessageProducer producer = session.createProducer(queue);
        for (Message message : List.of(session.createTextMessage("gr\u00fc\u00dfe"), session.createTextMessage(), bytes, map,
                stream, session.createObjectMessage(object), session.createMessage())) {
            producer.send(message);
        }
        MessageConsumer consumer = session.createConsumer(queue);
        equal("gr\u00fc\u00dfe", ((TextMessage) take(consumer)).getText());
        equal(null, ((TextMessage) take(consumer)).getText());
        equal(large, take(consumer).getBody(byte[].class));
        equal((short) 3, ((MapMessage) take(consumer)).getObject("count"));
        equal('x', ((StreamMessage) take(consumer)).readObject());
        equal(object, ((ObjectMessage) take(consumer)).getObject());
        equal(session.createMessage().getClass(), take(consumer).getClass());
    }

    private static void headers(Connection connection, Session session) throws JMSException {
        Queue queue = session.createQueue("headers");
        Message sent = session.createMessage();
        List<Object> values = List.of(true, (byte) 1, (short) 2, 3, 4L, 5.5f, 6.5, "7");
        for (int index = 0; index < values.size(); index++) {
            sent.setObjectProperty("p" + index, values.get(index));
        }
        sent.setJMSType("order");
        sent.setJMSCorrelationID("c-1");
        sent.setJMSReplyTo(session.createTopic("replies"));
        sent.setStringProperty("JMSXGroupID", "g");
        session.createProducer(queue).send(sent, DeliveryMode.NON_PERSISTENT, 7, 600_000);
        String selector = "JMSType = 'order' AND JMSPriority > 6 AND JMSCorrelationID = 'c-1' AND p0 AND p5 > 5 AND p7 = '7'"
                + " AND JMSDeliveryMode = 'NON_PERSISTENT' AND JMSMessageID = '" + sent.getJMSMessageID() + "'";
        Message received = take(session.createConsumer(queue, selector));
        equal(headersOf(sent), headersOf(received));
        for (int index = 0; index < values.size(); index++) {
            equal(values.get(index), received.getObjectProperty("p" + index));
        }
    }

    private static List<Object> headersOf(Message message) throws JMSException {
        return List.of(message.getJMSMessageID(), message.getJMSCorrelationID(), message.getJMSType(), message.getJMSReplyTo(),
                message.getJMSDestination(), message.getJMSTimestamp(), message.getJMSExpiration(), message.getJMSPriority(),
                message.getJMSDeliveryMode(), message.getJMSRedelivered(), message.getStringProperty("JMSXGroupID"));
    }

    private static void selectorsAndBrowsers(Connection connection, Session session) throws JMSException {
        Queue queue = session.createQueue("colours");
        send(session, queue, "red", "green", "grey", "blue");
        equal(List.of("red", "green", "grey", "blue"), browse(session.createBrowser(queue)));
        equal(List.of("blue"), browse(session.createBrowser(queue, "text IN ('blue', 'pink')")));
        expect(session.createConsumer(queue, "text LIKE 'gre%'"), "green", "grey");
        expect(session.createConsumer(queue), "red", "blue");
    }

    private static void redelivery(Connection connection, Session session) throws JMSException {
        Queue queue = session.createQueue("redelivery");
        send(session, queue, "a", "b", "c");
        for (int round = 0; round < 2; round++) {
            try (Connection brief = connect(null)) {
                equal(false, take(brief.createSession().createConsumer(queue)).getJMSRedelivered());
            }
        }
        try (Session manual = connection.createSession(Session.CLIENT_ACKNOWLEDGE)) {
            equal(1, take(manual.createConsumer(queue)).getIntProperty("JMSXDeliveryCount"));
        }
        int count = 1;
        for (int mode : List.of(Session.CLIENT_ACKNOWLEDGE, Session.SESSION_TRANSACTED)) {
            try (Connection brief = connect(null)) {
                equal(++count, take(brief.createSession(mode).createConsumer(queue)).getIntProperty("JMSXDeliveryCount"));
            }
        }
        try (Session manual = connection.createSession(Session.CLIENT_ACKNOWLEDGE)) {
            Message again = take(manual.createConsumer(queue));
            equal(4, again.getIntProperty("JMSXDeliveryCount"));
            again.acknowledge();
        }
        expect(session.createConsumer(queue));
    }

    private static void deadLetters(String url, Session session) throws JMSException {
        Queue queue = session.createQueue("poison");
        send(session, queue, "bad", "good");
        ConnectionFactory limited = new JmsConnectionFactory(url + "?jms.redeliveryPolicy.maxRedeliveries=1");
        try (JMSContext context = limited.createContext(JMSContext.SESSION_TRANSACTED)) {
            JMSConsumer consumer = context.createConsumer(queue);
            for (String text : List.of("bad", "bad", "good")) {
                equal(text, consumer.receive(TIMEOUT_MS).getBody(String.class));
                context.rollback();
            }
        }
        equal("bad", take(session.createConsumer(session.createQueue("ActiveMQ.DLQ"))).getBody(String.class));
    }

    private static void transactions(Connection connection, Session session) throws JMSException {
        Queue input = session.createQueue("input");
        Queue output = session.createQueue("output");
        send(session, input, "a", "b");
        MessageConsumer results = session.createConsumer(output);
        try (Session transacted = connection.createSession(Session.SESSION_TRANSACTED)) {
            MessageConsumer consumer = transacted.createConsumer(input);
            send(transacted, output, take(consumer).getBody(String.class));
            transacted.rollback();
            for (boolean isRedelivered : List.of(true, false)) {
                Message message = take(consumer);
                equal(isRedelivered, message.getJMSRedelivered());
                send(transacted, output, message.getBody(String.class));
            }
            consumer.close();
            expect(results);
            transacted.commit();
            send(transacted, output, "never committed");
        }
        expect(results, "a", "b");
        expect(session.createConsumer(input));
    }

    private static void topics(Connection connection, Session session) throws JMSException {
        Topic topic = session.createTopic("news");
        send(session, topic, "too early");
        MessageConsumer all = session.createConsumer(topic);
        MessageConsumer selected = session.createConsumer(topic, "text = 'local'");
        MessageConsumer noLocal = session.createConsumer(topic, null, true);
        send(session, topic, "local");
        try (Connection other = connect(null)) {
            send(other.createSession(), topic, "remote");
        }
        expect(all, "local", "remote");
        expect(selected, "local");
        expect(noLocal, "remote");
    }

    private static void durableSubscriptions(Connection connection, Session session) throws JMSException {
        Topic topic = session.createTopic("prices");
        try (Connection first = connect("shop")) {
            first.createSession().createDurableConsumer(topic, "all prices").close();
            fails(InvalidClientIDException.class, () -> connect("shop"));
        }
        send(session, topic, "a", "b");
        try (Connection second = connect("shop")) {
            Session own = second.createSession();
            try (MessageConsumer consumer = own.createDurableConsumer(topic, "all prices")) {
                expect(consumer, "a", "b");
            }
            send(session, topic, "dropped with the old selector");
            try (MessageConsumer consumer = own.createDurableConsumer(topic, "all prices", "text <> 'c'", false)) {
                send(session, topic, "c", "d");
                expect(consumer, "d");
            }
            own.unsubscribe("all prices");
            fails(InvalidDestinationException.class, () -> own.unsubscribe("all prices"));
        }
    }

    private static void sharedSubscriptions(Connection connection, Session session) throws JMSException {
        Topic topic = session.createTopic("jobs");
        try (Connection first = connect(null); Connection second = connect(null)) {
            List<MessageConsumer> consumers = new ArrayList<>();
            for (Session own : List.of(first.createSession(), second.createSession())) {
                consumers.add(own.createSharedConsumer(topic, "workers"));
                consumers.add(own.createSharedDurableConsumer(topic, "workers"));
                // A round trip, after which the broker has the consumers' credit.
                own.createProducer(topic).close();
            }
            send(session, topic, "job", "job");
            for (MessageConsumer consumer : consumers) {
                take(consumer);
            }
            for (MessageConsumer consumer : consumers) {
                expect(consumer);
            }
            fails(JMSException.class, () -> session.unsubscribe("workers"));
        }
        send(session, topic, "offline");
        expect(session.createSharedConsumer(topic, "workers"));
        try (MessageConsumer consumer = session.createSharedDurableConsumer(topic, "workers")) {
            expect(consumer, "offline");
        }
        session.unsubscribe("workers");
    }

    private static void temporaryDestinations(Connection connection, Session session) throws JMSException {
        Queue requests = session.createQueue("requests");
        TemporaryQueue queue = session.createTemporaryQueue();
        TemporaryTopic topic = session.createTemporaryTopic();
        try (Connection other = connect(null)) {
            Session server = other.createSession();
            MessageConsumer incoming = server.createConsumer(requests);
            MessageProducer anonymous = server.createProducer(null);
            for (Destination replies : List.of(queue, topic)) {
                Message request = session.createMessage();
                request.setJMSReplyTo(replies);
                MessageConsumer consumer = session.createConsumer(replies);
                session.createProducer(requests).send(request);
                Destination replyTo = take(incoming).getJMSReplyTo();
                anonymous.send(replyTo, server.createTextMessage("reply"));
                expect(consumer, "reply");
                consumer.close();
                Call delete = replies == queue ? queue::delete : topic::delete;
                delete.run();
                fails(InvalidDestinationException.class, () -> anonymous.send(replyTo, server.createMessage()));
            }
        }
    }

    private static void delayAndExpiry(Connection connection, Session session) throws JMSException {
        Queue queue = session.createQueue("delayed");
        Queue expiring = session.createQueue("expiring");
        session.createProducer(expiring).send(session.createTextMessage("old"), DeliveryMode.PERSISTENT, 4, 100);
        MessageProducer producer = session.createProducer(queue);
        producer.setDeliveryDelay(700);
        long start = System.currentTimeMillis();
        producer.send(session.createMessage());
        take(session.createConsumer(queue));
        equal(true, System.currentTimeMillis() - start >= 700);
        equal(List.of(), browse(session.createBrowser(expiring)));
    }

    private static void simplifiedApi(Connection connection, Session session) throws Exception {
        try (JMSContext context = factory.createContext("admin", "admin")) {
            Queue queue = context.createQueue("created.by.a.send");
            context.createProducer().send(queue, "a").send(context.createTopic("no.subscribers"), "b");
            CompletableFuture<Message> received = new CompletableFuture<>();
            JMSConsumer consumer = context.createConsumer(queue);
            consumer.setMessageListener(received::complete);
            equal("a", received.get(TIMEOUT_MS, TimeUnit.MILLISECONDS).getBody(String.class));
        }
    }

    private static Connection connect(String clientId) throws JMSException {
        Connection connection = factory.createConnection();
        if (clientId != null) {
            connection.setClientID(clientId);
        }
        connection.start();
        return connection;
    }

    private static void send(Session session, Destination destination, String... texts) throws JMSException {
        try (MessageProducer producer = session.createProducer(destination)) {
            for (String text : texts) {
                Message message = session.createTextMessage(text);
                message.setStringProperty("text", text);
                producer.send(message);
            }
        }
    }

    private static Message take(MessageConsumer consumer) throws JMSException {
        return Objects.requireNonNull(consumer.receive(TIMEOUT_MS), "no message arrived");
    }

    /** The consumer gets exactly these texts without waiting: receiveNoWait asks the broker. */
    private static void expect(MessageConsumer consumer, String... texts) throws JMSException {
        List<String> received = new ArrayList<>();
        for (Message message = consumer.receiveNoWait(); message != null; message = consumer.receiveNoWait()) {
            received.add(message.getBody(String.class));
        }
        equal(List.of(texts), received);
    }

    private static List<String> browse(QueueBrowser browser) throws JMSException {
        List<String> texts = new ArrayList<>();
        for (Enumeration<?> messages = browser.getEnumeration(); messages.hasMoreElements();) {
            texts.add(((TextMessage) messages.nextElement()).getText());
        }
        browser.close();
        return texts;
    }

    private static void equal(Object expected, Object actual) {
        if (!Objects.deepEquals(expected, actual)) {
            throw new AssertionError("expected " + expected + ", but got " + actual);
        }
    }

    private static void fails(Class<? extends JMSException> expected, Call call) throws JMSException {
        try {
            call.run();
        } catch (JMSException error) {
            if (expected.isInstance(error)) {
                return;
            }
            throw error;
        }
        throw new AssertionError("expected " + expected.getSimpleName());
    }
}
