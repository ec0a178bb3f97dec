import io.jsonwebtoken.Jwts;
import io.jsonwebtoken.SignatureAlgorithm;
import io.jsonwebtoken.security.Jwks;
import io.jsonwebtoken.security.Keys;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.Date;
import java.util.List;
import java.util.Optional;
import org.apache.pulsar.broker.authentication.utils.AuthTokenUtils;

/**
 * Makes the files of this directory with Pulsar 4.2.4 and its jjwt 0.13: `java -cp 'PULSAR/lib/*' MakeFixtures.java`.
 * The keys are for tests only.
 */
public class MakeFixtures {
    public static void main(String[] args) throws Exception {
        KeyPair pair = null;
        for (String name : List.of("RS384", "RS512", "ES512")) {
            // As `pulsar tokens create-key-pair -a NAME` and `pulsar tokens create` do.
            pair = Keys.keyPairFor(SignatureAlgorithm.forName(name));
            write(name + ".public", AuthTokenUtils.encodeKeyBase64(pair.getPublic()));
            write(name + ".jwt", AuthTokenUtils.createToken(pair.getPrivate(), "app", Optional.empty()));
        }
        write("ES512.private", AuthTokenUtils.encodeKeyBase64(pair.getPrivate()));
        write("ES512.jwk", Jwks.json(Jwks.builder().key(pair.getPublic()).id("p521").build()));
        write("ES512-issued.jwt", Jwts.builder().header().keyId("p521").and()
                .issuer("https://login.example").audience().add("meridian").and()
                .issuedAt(new Date(1_700_000_000_000L)).expiration(new Date(4_900_000_000_000L))
                .subject("app").claim("roles", List.of("writer", "reader"))
                .signWith(pair.getPrivate()).compact());
    }

    static void write(String name, String text) throws Exception {
        Files.writeString(Path.of(name), text + "\n");
    }
}
