// Prints the rows of the Iceberg table in a folder, ordered by id.

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.hadoop.HadoopTables;

public class IcebergReader {
    public static void main(String[] arguments) {
        List<Record> rows = new ArrayList<>();
        IcebergGenerics.read(new HadoopTables(new Configuration()).load(arguments[0])).build().forEach(rows::add);
        rows.sort(Comparator.comparing(row -> (Long) row.getField("id")));
        rows.forEach(row -> System.out.println(row.getField("id") + " " + row.getField("name")));
        System.exit(0);
    }
}
