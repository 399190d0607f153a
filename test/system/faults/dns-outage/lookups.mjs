/** Looks up a name while its DNS server changes, and prints the results. It needs a network namespace of its own. */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns';
import { once } from 'node:events';
import { rememberedLookup } from '../../../../libs/platform/runtime/remembered-lookup.ts';

const [NO_ERROR, SERVER_FAILURE, NO_SUCH_NAME] = [0, 2, 3];
const RECORD = Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 192, 0, 2, 7]);

/** Responds with `code` for b.shop.test, and knows no other name. */
async function serve(code) {
  const server = createSocket('udp4', (query, { port, address }) => {
    const nameEnd = query.indexOf(0, 12);
    const isKnown = query.toString('latin1', 12, nameEnd).toLowerCase() === '\x01b\x04shop\x04test';
    const hasRecord = isKnown && code === NO_ERROR && query.readUInt16BE(nameEnd + 1) === 1;
    const header = Buffer.from([
      query[0],
      query[1],
      0x81,
      0x80 | (isKnown ? code : NO_SUCH_NAME),
      0,
      1,
      0,
      Number(hasRecord),
      0,
      0,
      0,
      0,
    ]);
    server.send(Buffer.concat([header, query.subarray(12, nameEnd + 5), ...(hasRecord ? [RECORD] : [])]), port, address);
  });
  await once(server.bind(53, '127.0.0.1'), 'listening');
  return server;
}

const resultOf = (look) =>
  new Promise((resolve) => look(process.argv[2], {}, (error, address) => resolve(error?.code ?? address)));

const results = {};
for (const [step, code] of Object.entries({ up: NO_ERROR, down: null, failing: SERVER_FAILURE, deleted: NO_SUCH_NAME })) {
  const server = code === null ? null : await serve(code);
  const system = await resultOf(lookup);
  // A slow lookup returns the last address, and takes effect later. The process is idle once the lookup has ended.
  server?.unref();
  void resultOf(rememberedLookup);
  await once(process, 'beforeExit');
  results[step] = { system, remembered: await resultOf(rememberedLookup) };
  await once(process, 'beforeExit');
  server?.close();
}
console.log(JSON.stringify(results));
