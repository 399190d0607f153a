/** The worker thread that holds the Cassandra connection for blocking-session.ts. */
import { workerData } from 'node:worker_threads';

const { port, signal, driver, options } = workerData;
const { openCqlSession } = await import(driver);
const opened = openCqlSession(options);

/** Converts an error to a plain object, because an Error loses its custom fields between threads. */
const plain = ({ name, message, code, required, alive, received, blockFor, innerErrors }) => ({
  name,
  message,
  code,
  required,
  alive,
  received,
  blockFor,
  innerErrors: innerErrors && Object.fromEntries(Object.entries(innerErrors).map(([host, error]) => [host, plain(error)])),
});

port.on('message', async ({ method, words }) => {
  let answer;
  try {
    const session = await opened;
    answer = { value: await session[method](...words) };
  } catch (error) {
    answer = { error: plain(error) };
  }
  port.postMessage(answer);
  Atomics.add(signal, 0, 1);
  Atomics.notify(signal, 0);
});
