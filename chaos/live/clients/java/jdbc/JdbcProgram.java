import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.Date;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.util.ArrayList;
import java.util.List;

/** Queries the topic `orders` of sql/clients.py. Its arguments are a URL and a token. */
public final class JdbcProgram {
    private JdbcProgram() {}

    public static void main(String[] args) throws SQLException {
        try (Connection connection = DriverManager.getConnection(args[0] + "?prepareThreshold=1", "app", args[1])) {
            expect(true, connection.isValid(60));
            connection.setReadOnly(true);
            connection.setAutoCommit(false);
            expect(Connection.TRANSACTION_READ_COMMITTED, connection.getTransactionIsolation());
            PreparedStatement query = connection.prepareStatement(
                    "select id * ? as cost from orders where id < ? and city <> ? and __time > ? and __time::date > ? order by id");
            query.setFetchSize(2);
            query.setBigDecimal(1, new BigDecimal("1.50"));
            query.setInt(2, 3);
            query.setString(3, "it's");
            query.setTimestamp(4, Timestamp.valueOf("2020-01-02 03:04:05.678"));
            query.setDate(5, Date.valueOf("2020-01-02"));
            // The second execution has binary results.
            for (int run = 0; run < 2; run++) {
                expect(List.of("0.00", "1.50", "3.00"), column(query.executeQuery(), "cost"));
            }
            connection.commit();
            var catalog = connection.getMetaData();
            expect(List.of("information_schema", "pg_catalog", "shop"), column(catalog.getSchemas(), "TABLE_SCHEM"));
            expect(List.of("orders"), column(catalog.getTables(null, "shop", "o%", new String[] {"TABLE"}), "TABLE_NAME"));
            expect(List.of("text"), column(catalog.getColumns(null, "shop", "orders", "city"), "TYPE_NAME"));
            expect(List.of(), column(catalog.getPrimaryKeys(null, "shop", "orders"), "COLUMN_NAME"));
        }
    }

    private static List<String> column(ResultSet rows, String name) throws SQLException {
        List<String> values = new ArrayList<>();
        while (rows.next()) {
            values.add(rows.getObject(name).toString());
        }
        return values;
    }

    private static void expect(Object expected, Object found) {
        if (!expected.equals(found)) {
            throw new AssertionError("expected " + expected + ", found " + found);
        }
    }
}
