// Runs applications on kafkajs with its default client id; tests/cluster/application_runner.py describes the commands and parameters.

import readline from "node:readline";
import { setTimeout } from "node:timers/promises";

import kafkajs from "kafkajs";

const POISON = 5;

async function produce(kafka, { topic, key, size, run_ms, pause_ms }, { rest, report }) {
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  try {
    await producer.connect();
    do {
      await producer.send({ topic, messages: [{ key: key || null, value: "x".repeat(size) }] });
      report("works");
    } while (run_ms !== 0 && (await rest(pause_ms)));
  } finally {
    await producer.disconnect();
  }
}

async function consume(kafka, parameters, { rest, report }) {
  const { topic, group, fault, deadline_ms, poison_ms, work_ms, commit_ms, run_ms } = parameters;
  // Its heartbeats stop while it processes a record, so the session timeout is its deadline.
  const consumer = kafka.consumer({ groupId: group, ...(deadline_ms > 0 && { sessionTimeout: deadline_ms }) });
  let committed = 0;
  const eachMessage = async ({ partition, message }) => {
    const value = Number(message.value);
    if (value === POISON && fault === "crash") throw new Error("cannot process the record");
    if (!(await rest(value === POISON ? poison_ms : work_ms))) return;
    if (value > POISON) report("works");
    if (commit_ms >= 0 && Date.now() >= committed + commit_ms) {
      await consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }]);
      committed = Date.now();
    }
  };
  try {
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    const ended = new Promise((resolve) => consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || resolve()));
    await consumer.run({ autoCommit: false, eachMessage });
    await Promise.race([ended, rest(run_ms < 0 ? 2 ** 30 : run_ms)]);
  } finally {
    await consumer.disconnect();
  }
}

async function run(parameters, signal) {
  const { name, role, bootstrap, user, password, restart_ms } = parameters;
  const rest = (millis) => setTimeout(millis, true, { signal }).catch(() => false);
  const report = (event) => console.log(`${name} ${event}`);
  const sasl = { mechanism: "scram-sha-256", username: user, password };
  const kafka = new kafkajs.Kafka({ brokers: [bootstrap], sasl, connectionTimeout: 10_000, logLevel: kafkajs.logLevel.NOTHING });
  for (let pause = 0; await rest(pause); ) {
    try {
      await (role === "producer" ? produce : consume)(kafka, parameters, { rest, report });
      pause = restart_ms;
    } catch (error) {
      console.error(`${name}: ${error}`);
      pause = 3000;
    }
  }
  report("stopped");
}

const running = new Map();
for await (const line of readline.createInterface({ input: process.stdin })) {
  const pairs = line.split(" ").map((word) => word.split(/=(.*)/));
  const parameters = Object.fromEntries(pairs.map(([name, value]) => [name, /^-?\d+$/.test(value) ? Number(value) : value]));
  if (parameters.stop) {
    running.get(parameters.stop).abort();
    running.delete(parameters.stop);
  } else {
    if (!running.has(parameters.name)) running.set(parameters.name, new AbortController());
    run(parameters, running.get(parameters.name).signal);
  }
}
process.exit(0);
