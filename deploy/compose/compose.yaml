# One broker with a volume, and a step that creates a topic. See docs/start/containers.md.
services:
  kafka:
    image: ottla/kafka
    ports:
      - 127.0.0.1:9092:9092
    environment:
      # Other services connect to kafka:19092, and programs on the host to localhost:9092.
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
    volumes:
      - data:/var/lib/kafka/data
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:9404/readyz
      interval: 1s
      retries: 60

  topics:
    image: ottla/kafka
    depends_on:
      kafka:
        condition: service_healthy
    command: kafka-topics.sh --bootstrap-server kafka:19092 --create --if-not-exists --topic orders --partitions 3

volumes:
  data:
