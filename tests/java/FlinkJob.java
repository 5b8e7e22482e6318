import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Submits a job with checkpoints that prints the lines from a socket: HOST REST_PORT SOCKET_PORT. Prints its id. */
public class FlinkJob {
  public static void main(String[] args) throws Exception {
    var environment = StreamExecutionEnvironment.createRemoteEnvironment(args[0], Integer.parseInt(args[1]));
    environment.setParallelism(1);
    environment.enableCheckpointing(500);
    environment.socketTextStream(args[0], Integer.parseInt(args[2])).print();
    System.out.println("job " + environment.executeAsync().getJobID());
    System.exit(0);
  }
}
