import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/** Prints the result of every method of DatabaseMetaData, for sql/catalog.py. Its arguments are a URL and a password. */
public final class JdbcMetadata {
    private JdbcMetadata() {}

    public static void main(String[] args) throws Exception {
        try (Connection connection = DriverManager.getConnection(args[0], "app", args[1])) {
            Method[] methods = DatabaseMetaData.class.getDeclaredMethods();
            Arrays.sort(methods, Comparator.comparing(Method::toString));
            for (Method method : methods) {
                try {
                    print(method.getName(), method.invoke(connection.getMetaData(), arguments(method, connection)));
                } catch (InvocationTargetException failure) {
                    print("failed", method.getName() + ": " + failure.getCause());
                }
            }
            print("getSchema", connection.getSchema());
            PreparedStatement query = connection.prepareStatement("select city from orders where id = any(?) order by id");
            query.setArray(1, connection.createArrayOf("bigint", new Long[] {1L, 2L}));
            print("setArray", query.executeQuery());
        }
    }

    /** The leading strings of a method are a catalog, a schema and a table, and then a pattern. */
    private static Object[] arguments(Method method, Connection connection) throws SQLException {
        String[] names = {connection.getCatalog(), "default", "orders"};
        Class<?>[] types = method.getParameterTypes();
        Object[] values = new Object[types.length];
        for (int index = 0; index < types.length; index++) {
            if (types[index] == String.class) {
                values[index] = index == 3 && types.length == 4 ? "%" : names[index % names.length];
            } else if (types[index] == int.class) {
                values[index] = 1;
            } else if (types[index] == boolean.class) {
                values[index] = false;
            }
        }
        return values;
    }

    private static void print(String name, Object result) throws SQLException {
        if (!(result instanceof ResultSet rows)) {
            System.out.println(name + "\t" + String.valueOf(result).replace('\n', ' '));
            return;
        }
        int count = rows.getMetaData().getColumnCount();
        List<String> cells = new ArrayList<>();
        for (int column = 1; column <= count; column++) {
            cells.add(rows.getMetaData().getColumnLabel(column));
        }
        print(name, cells);
        while (rows.next()) {
            for (int column = 1; column <= count; column++) {
                cells.set(column - 1, rows.getString(column));
            }
            print(name, cells);
        }
    }
}
