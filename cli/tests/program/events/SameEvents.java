import java.io.DataInputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/**
 * Starts Apache Kafka, and causes the same events on each node. It plays a second broker and all clients with single requests.
 * Arguments: Kafka's properties file, its cluster id, and for each node the addresses of its broker and its controller.
 */
public record SameEvents(String broker, String controller) {
    static {
        // This must come first, because loading Errors starts the logger.
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "info");
    }

    static final Set<Errors> NOT_READY = Set.of(
        Errors.COORDINATOR_NOT_AVAILABLE, Errors.COORDINATOR_LOAD_IN_PROGRESS, Errors.NOT_COORDINATOR, Errors.CONCURRENT_TRANSACTIONS);
    /** Connections stay open, because Ottla fences a broker that closes its own. */
    static final Map<String, Socket> SOCKETS = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        // The node's threads would keep the JVM alive after a failure.
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace(System.out);
            Runtime.getRuntime().halt(1);
        });
        kafka.tools.StorageTool.execute(new String[] {"format", "--standalone", "-t", arguments[1], "-c", arguments[0]}, System.err);
        new kafka.server.KafkaRaftServer(kafka.server.KafkaConfig.fromProps(Utils.loadProps(arguments[0])), Time.SYSTEM).startup();
        for (int index = 2; index < arguments.length; index += 2) {
            var node = new SameEvents(arguments[index], arguments[index + 1]);
            node.classicGroups();
            node.newerGroups();
            node.producers();
            node.partitions();
        }
        Runtime.getRuntime().halt(0);
    }

    /** Sends a request until its coordinator is ready, and checks the result. */
    @SuppressWarnings("unchecked")
    static <T> T ask(String address, int version, Errors expected, ApiMessage request) throws Exception {
        var header = new RequestHeader(ApiKeys.forId(request.apiKey()), (short) version, "app", 0);
        ByteBuffer body = RequestUtils.serialize(header.data(), header.headerVersion(), request, (short) version);
        byte[] frame = ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array();
        if (!SOCKETS.containsKey(address)) {
            SOCKETS.put(address, new Socket(Utils.getHost(address), Utils.getPort(address)));
        }
        Socket socket = SOCKETS.get(address);
        socket.setSoTimeout(120_000);
        var input = new DataInputStream(socket.getInputStream());
        for (int attempt = 0; ; attempt++) {
            socket.getOutputStream().write(frame);
            var response = AbstractResponse.parseResponse(ByteBuffer.wrap(input.readNBytes(input.readInt())), header);
            Errors error = response.errorCounts().keySet().stream().filter(one -> one != Errors.NONE).findAny().orElse(Errors.NONE);
            if (error == expected) {
                return (T) response.data();
            }
            if (!NOT_READY.contains(error) || attempt == 1200) {
                throw new AssertionError(address + " answers " + request + " with " + response);
            }
            Thread.sleep(100);
        }
    }

    static JoinGroupRequestData join(String group) {
        var request = new JoinGroupRequestData().setGroupId(group).setProtocolType("copy");
        request.protocols().add(new JoinGroupRequestData.JoinGroupRequestProtocol().setName("all"));
        return request.setSessionTimeoutMs(600_000).setRebalanceTimeoutMs(600_000);
    }

    void classicGroups() throws Exception {
        ask(broker, 3, Errors.NONE, new FindCoordinatorRequestData().setKey("classic"));
        JoinGroupResponseData first = ask(broker, 9, Errors.NONE, join("classic").setGroupInstanceId("pod").setReason("deployed"));
        ask(broker, 3, Errors.NONE, new SyncGroupRequestData().setGroupId("classic").setMemberId(first.memberId()).setGenerationId(1));
        ask(broker, 9, Errors.INCONSISTENT_GROUP_PROTOCOL, join("classic").setProtocolType("other"));
        JoinGroupResponseData second = ask(broker, 9, Errors.NONE, join("classic").setGroupInstanceId("pod"));
        ask(broker, 9, Errors.FENCED_INSTANCE_ID, join("classic").setGroupInstanceId("pod").setMemberId(first.memberId()));
        var leaving = new LeaveGroupRequestData.MemberIdentity().setMemberId(second.memberId()).setReason("closing");
        ask(broker, 5, Errors.NONE, new LeaveGroupRequestData().setGroupId("classic").setMembers(List.of(leaving)));
        // The second join is answered once the first member has expired.
        ask(broker, 3, Errors.NONE, join("silent").setSessionTimeoutMs(100));
        ask(broker, 3, Errors.NONE, join("silent"));
    }

    void newerGroups() throws Exception {
        var consumer = new ConsumerGroupHeartbeatRequestData().setGroupId("modern").setMemberId("first").setRebalanceTimeoutMs(600_000);
        ask(broker, 1, Errors.NONE, consumer.setSubscribedTopicNames(List.of("absent")).setTopicPartitions(List.of()));
        ask(broker, 1, Errors.FENCED_MEMBER_EPOCH, consumer.setMemberEpoch(99));
        ask(broker, 1, Errors.NONE, consumer.setMemberEpoch(-1));
        var share = new ShareGroupHeartbeatRequestData().setGroupId("queue").setMemberId("first");
        ask(broker, 1, Errors.NONE, share.setSubscribedTopicNames(List.of("absent")));
        ask(broker, 1, Errors.FENCED_MEMBER_EPOCH, share.setMemberEpoch(99));
        ask(broker, 1, Errors.NONE, share.setMemberEpoch(-1));
    }

    void producers() throws Exception {
        ask(broker, 3, Errors.NONE, new FindCoordinatorRequestData().setKey("copier").setKeyType((byte) 1));
        var init = new InitProducerIdRequestData().setTransactionalId("copier").setTransactionTimeoutMs(600_000);
        InitProducerIdResponseData zombie = ask(broker, 4, Errors.NONE, init);
        var add = new AddOffsetsToTxnRequestData().setTransactionalId("copier").setGroupId("classic");
        ask(broker, 3, Errors.NONE, add.setProducerId(zombie.producerId()).setProducerEpoch(zombie.producerEpoch()));
        ask(broker, 4, Errors.NONE, init);
        ask(broker, 3, Errors.PRODUCER_FENCED, add);
    }

    /** Registers broker 2 with the controller's own features, and returns its epoch. Its listener is the node's. */
    long register(String clusterId) throws Exception {
        var request = new BrokerRegistrationRequestData().setBrokerId(2).setClusterId(clusterId).setIncarnationId(Uuid.randomUuid());
        request.listeners().add(new BrokerRegistrationRequestData.Listener().setName("PLAINTEXT").setHost("127.0.0.1").setPort(Utils.getPort(broker)));
        ApiVersionsResponseData versions = ask(controller, 4, Errors.NONE, new ApiVersionsRequestData().setClientSoftwareName("a").setClientSoftwareVersion("1"));
        for (var one : versions.supportedFeatures()) {
            var feature = new BrokerRegistrationRequestData.Feature().setName(one.name());
            request.features().add(feature.setMinSupportedVersion(one.minVersion()).setMaxSupportedVersion(one.maxVersion()));
        }
        BrokerRegistrationResponseData response = ask(controller, 4, Errors.NONE, request.setLogDirs(List.of(Uuid.randomUuid())));
        return response.brokerEpoch();
    }

    void elect(String topic, int type) throws Exception {
        var request = new ElectLeadersRequestData().setElectionType((byte) type);
        request.topicPartitions().add(new ElectLeadersRequestData.TopicPartitions().setTopic(topic).setPartitions(List.of(0)));
        ask(controller, 2, Errors.NONE, request);
    }

    void partitions() throws Exception {
        Admin admin = Admin.create(Map.of("bootstrap.servers", broker, "enable.metrics.push", false));
        long epoch = register(admin.describeCluster().clusterId().get());
        var heartbeat = new BrokerHeartbeatRequestData().setBrokerId(2).setBrokerEpoch(epoch).setCurrentMetadataOffset(epoch);
        ask(controller, 1, Errors.NONE, heartbeat);
        var created = admin.createTopics(List.of("failed", "moved", "lossy").stream().map(name -> new NewTopic(name, Map.of(0, List.of(2, 1)))).toList());
        created.all().get();

        var reordered = new AlterPartitionReassignmentsRequestData.ReassignablePartition().setReplicas(List.of(1, 2));
        var moved = new AlterPartitionReassignmentsRequestData.ReassignableTopic().setName("moved").setPartitions(List.of(reordered));
        ask(controller, 0, Errors.NONE, new AlterPartitionReassignmentsRequestData().setTopics(List.of(moved)));
        elect("moved", 0);

        var alone = new AlterPartitionRequestData.PartitionData().setNewIsr(List.of(2));
        var lossy = new AlterPartitionRequestData.TopicData().setTopicId(created.topicId("lossy").get()).setPartitions(List.of(alone));
        ask(controller, 2, Errors.NONE, new AlterPartitionRequestData().setBrokerId(2).setBrokerEpoch(epoch).setTopics(List.of(lossy)));

        // Broker 2 never fetches, so the node drops it from the ISR that it leads.
        admin.createTopics(List.of(new NewTopic("lagging", Map.of(0, List.of(1, 2))))).all().get();
        var metadata = new MetadataRequestData().setTopics(null);
        for (int attempt = 0; attempt < 1200; attempt++) {
            var topic = SameEvents.<MetadataResponseData>ask(broker, 12, Errors.NONE, metadata).topics().find("lagging");
            if (topic != null && topic.partitions().get(0).isrNodes().size() == 1) {
                break;
            }
            Thread.sleep(100);
        }

        ask(controller, 1, Errors.NONE, heartbeat.setWantFence(true));
        elect("lossy", 1);
        admin.deleteTopics(List.of("failed")).all().get();
    }
}
