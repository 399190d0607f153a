/**
 * A team's application, which runs in an installed project. Its argument is the name of its list. Each line of its standard input
 * is a JSON array with the name of a command and its arguments, to which it responds with one line of JSON.
 */
import { createInterface } from 'node:readline';
import { setImmediate as nextIteration, setTimeout as delay } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { AS_SERVICE, clientOf, defineList, FavoritesService, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { firstValueFrom, retry } from 'rxjs';
import { z } from 'zod';

const FULL_LISTS = 16;
const REQUEST_EVERY_MS = 25;

class Service extends clientOf(defineList(process.argv[2], { kind: 'map', value: z.string() })) {}
const imports = [
  TriptychModule.forRoot({ connectTimeoutMs: 60_000 }),
  ListsModule.forFeature({ service: Service, routes: false }),
];
const app = await NestFactory.createApplicationContext({ module: class Application {}, imports }, { logger: false });
const [list, favorites] = [app.get(Service), app.get(FavoritesService)];

const times = (length, each) => Array.from({ length }, (_, at) => each(at));
const outcomeOf = (call$) =>
  firstValueFrom(call$).then(
    () => 'ok',
    ({ code }) => code,
  );

const loops = (count, call) => (signal, note) =>
  Promise.all(
    times(count, async (loop) => {
      while (!signal.aborted) await outcomeOf(call(loop)).then(note).then(nextIteration);
    }),
  );

const floods = {
  async control(signal) {
    while (!signal.aborted) {
      for (const untilMs = performance.now() + 10; performance.now() < untilMs;);
      await nextIteration();
    }
  },
  'one item': loops(200, (loop) => list.set({ user: 'hot', item: 'counter', value: `${loop}` }, AS_SERVICE)),
  watches(signal, note) {
    const observer = { next: () => note('ok'), error: ({ code }) => note(code) };
    const watches = times(3_000, (user) => list.watch({ user: `watcher-${user}` }, AS_SERVICE).subscribe(observer));
    signal.addEventListener('abort', () => watches.forEach((watch) => watch.unsubscribe()));
  },
  'full list': loops(64, () => list.page({ user: 'full-0', limit: 500 }, AS_SERVICE)),
  'one favorite': loops(200, () => favorites.add({ user: 'hot', film: 'heat', position: 'first' }, AS_SERVICE)),
  'many rows': loops(200, (loop) => list.set({ user: `busy-${loop}`, item: 'counter', value: 'x' }, AS_SERVICE)),
};

let flooding;

const commands = {
  call: (method, request) => outcomeOf(list[method](request, AS_SERVICE)),
  async fill() {
    for (let batch = 0; batch < 5 * FULL_LISTS; batch++) {
      const add = times(100, (at) => ({ item: `item-${batch}-${at}`, value: 'x'.repeat(200) }));
      await firstValueFrom(
        list.writeAll({ user: `full-${batch % FULL_LISTS}`, add }, AS_SERVICE).pipe(retry({ count: 30, delay: 500 })),
      );
    }
  },
  flood(name) {
    const [controller, outcomes] = [new AbortController(), {}];
    const note = (outcome) => void (outcomes[outcome] = (outcomes[outcome] ?? 0) + 1);
    flooding = { controller, outcomes, ended: nextIteration().then(() => floods[name](controller.signal, note)) };
  },
  /** Returns the number of the flood's calls by outcome. */
  async stop() {
    flooding.controller.abort();
    await flooding.ended;
    return flooding.outcomes;
  },
  /** Reads and writes its own list, and favorites through the gateways, at a fixed rate and without retries. */
  async measure(gateways, durationMs) {
    const requests = [];
    const time = (target, send) => {
      const [fromMs, startMs] = [Date.now(), performance.now()];
      requests.push(send().then((outcome) => ({ target, outcome, fromMs, tookMs: performance.now() - startMs })));
    };
    for (let count = 0; count < durationMs / REQUEST_EVERY_MS; count++) {
      const [user, item, isWrite] = [`user-${count % 101}`, `item-${Date.now()}`, count % 2 === 0];
      time('application', () =>
        outcomeOf(isWrite ? list.set({ user, item, value: 'x' }, AS_SERVICE) : list.page({ user, limit: 20 }, AS_SERVICE)),
      );
      await delay(REQUEST_EVERY_MS / 2);
      const url = `${gateways[count % gateways.length]}/v1/users/${user}/favorites`;
      time('favorites', () =>
        (isWrite ? fetch(`${url}/${item}`, { method: 'PUT' }) : fetch(url))
          .then((response) => response.text().then((body) => (response.ok ? 'ok' : `${response.status} ${body}`)))
          .catch((error) => `no response: ${error}`),
      );
      await delay(REQUEST_EVERY_MS / 2);
    }
    return Promise.all(requests);
  },
};

for await (const line of createInterface(process.stdin)) {
  const [name, ...args] = JSON.parse(line);
  console.log(JSON.stringify({ result: await commands[name](...args) }));
}
await app.close();
