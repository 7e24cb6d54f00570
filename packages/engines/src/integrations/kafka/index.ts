export {
  type KafkaJsProducer,
  type KafkaMessage,
  type KafkaProducer,
  type KafkaTargetOptions,
  kafkaTarget,
} from './kafka-target.ts';
