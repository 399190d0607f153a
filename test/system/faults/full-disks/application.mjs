/** A team's application, which runs in an installed project. Its arguments are its list, and then `fill` or the gateways to read. */
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { AS_SERVICE, clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { firstValueFrom, retry } from 'rxjs';
import { z } from 'zod';

const [name, ...args] = process.argv.slice(2);
class Service extends clientOf(defineList(name, { kind: 'map', value: z.string() })) {}
const imports = [
  TriptychModule.forRoot({ connectTimeoutMs: 60_000 }),
  ListsModule.forFeature({ service: Service, routes: false }),
];
const app = await NestFactory.createApplicationContext({ module: class Application {}, imports }, { logger: false });
const list = app.get(Service);

/** Writes values that barely compress, and says so whenever every write has failed for some ten seconds. */
async function fill() {
  for (let batch = 0, failures = 0; ; batch++) {
    const add = Array.from({ length: 100 }, (_, at) => ({ item: `item-${at}`, value: randomBytes(750).toString('base64') }));
    try {
      await firstValueFrom(list.writeAll({ user: `user-${batch}`, add }, AS_SERVICE));
      failures = 0;
    } catch ({ code }) {
      if (++failures % 100 === 0) console.log(`stopped by ${code}`);
      await delay(100);
    }
  }
}

/** Reads its own list and Ann's favorites, without retries, and prints each failure. It also tries to change both. */
async function read(gateways) {
  const set = (value) => list.set({ user: 'ann', item: 'book', value }, AS_SERVICE);
  await firstValueFrom(set('').pipe(retry({ count: 60, delay: 500 })));
  const expectText = async (expected, reading) => {
    const fromMs = Date.now();
    const { what, ...result } = await reading.catch((error) => ({
      what: String(error),
      code: (error.code ? error : error.cause)?.code,
    }));
    if (!what.includes(expected)) console.log(JSON.stringify({ fromMs, toMs: Date.now(), what, ...result }));
  };
  for (let count = 0; ; count++) {
    const url = `${gateways[count % gateways.length]}/v1/users/ann/favorites`;
    const send = (path, method) =>
      fetch(url + path, { method }).then(async (response) => ({ status: response.status, what: await response.text() }));
    set(`${count}`).subscribe({ error() {} });
    send(`/film-${count % 7}`, count % 2 === 0 ? 'PUT' : 'DELETE').catch(() => {});
    const page = firstValueFrom(list.page({ user: 'ann', limit: 10 }, AS_SERVICE));
    await expectText(
      'book',
      page.then((value) => ({ status: 200, what: JSON.stringify(value) })),
    );
    await expectText('alien-1979', send('', 'GET'));
    console.log('has read');
    await delay(100);
  }
}

await (args[0] === 'fill' ? fill() : read(args));
