/** A web page that edits the cart of examples/book-shop with the offline client. Each device is a separate browser profile. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright-core';
import { onTestFinished } from 'vitest';
import { launchBrowser } from './chromium.js';

const PAGE = `<!doctype html><title>Cart</title><pre></pre><script type="module">
  import { createOfflineClient } from './offline.js';
  const { gateways, user, token } = JSON.parse(decodeURIComponent(location.hash.slice(1)));
  window.held = [];
  window.client = createOfflineClient({ gateways, user, token: () => token, onConflict: (one) => one.isApplied || held.push(one) });
  window.cart = client.list('cart', { group: 'smith' });
  const lineOf = ({ itemId, value }) => [value.quantity, itemId, value.isGift && 'gift', value.note].filter(Boolean).join(' ');
  cart.follow(({ items }) => (document.querySelector('pre').textContent = items.map(lineOf).join(', ')));
</script>`;

/**
 * Returns a function that opens the page. Everything is closed when the test ends.
 * @param bundle the path of offline.js
 */
export async function cartDevices(
  bundle: string,
  gateways: readonly string[],
): Promise<(user: string, token: string) => Promise<Page>> {
  const site = createServer(({ url }, response) => {
    const isScript = url === '/offline.js';
    response
      .writeHead(200, { 'Content-Type': isScript ? 'text/javascript' : 'text/html' })
      .end(isScript ? readFileSync(bundle) : PAGE);
  });
  await once(site.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void site.close());
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  return async (user, token) => {
    const page = await browser.newPage();
    const { port } = site.address() as AddressInfo;
    await page.goto(`http://127.0.0.1:${port}/#${encodeURIComponent(JSON.stringify({ gateways, user, token }))}`);
    return page;
  };
}
