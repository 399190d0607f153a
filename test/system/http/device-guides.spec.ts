/** Sends the curl examples of docs/use to a gateway, in the order in which each page shows them. */
import { expect, it, onTestFinished } from 'vitest';
import { CatalogReader } from '../../../libs/films/src/search/catalog-reader.js';
import { askOverTime, testGateway } from '../../../apps/gateway/src/testing/test-gateway.js';
import { readSource } from '../../repository/source-tree.js';

it.each(['index', 'lists', 'consistency'])('the requests of docs/use/%s.md succeed', async (page) => {
  const gateway = await testGateway();
  onTestFinished(() => gateway.close());
  gateway.app.get(CatalogReader).following$.subscribe();
  const text = readSource(`docs/use/${page}.md`).text.replaceAll('\\\n', '');
  // An event stream (`-N`) never ends.
  const commands = text.match(/^curl (?!-N).*/gm)!;
  for (const command of commands) {
    const method = /-X (\w+)/.exec(command)?.[1] ?? 'GET';
    const url = /:300\d(\/[^\s']+)/.exec(command)![1]!;
    const headers = Object.fromEntries(
      [...command.matchAll(/-H '(.+?): (.+?)'/g)].map(([, name, value]) => [name!.toLowerCase(), value!]),
    );
    const body = /-d '(.+?)'/.exec(command)?.[1];
    const reply = await (method === 'GET' ? askOverTime(gateway, url, { headers }) : gateway.ask(method, url, { headers, body }));
    expect(reply.status, `${command}: ${reply.text}`).toBe(method === 'DELETE' ? 204 : 200);
  }
});
