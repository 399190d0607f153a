/** Renders docs/reference/admin-api.md from the routes of the gateway and the store node. */
import type { AdminRoute } from '@app/admin-api';

const INTRODUCTION = `# Admin API

<!-- Generated from the admin routes of the gateway and the store node by \`npm run docs\`. Do not edit. -->

Every gateway and store node serves an HTTP API for operators. The routes remain compatible across releases.

## Access

The API listens on 127.0.0.1, on the port in \`TRIPTYCH_PORT_ADMIN\`. In the default local cluster, the store nodes use ports 3010
to 3015, and the gateways use 3016 to 3018. Send the contents of \`TRIPTYCH_ADMIN_TOKEN_FILE\` as a bearer token:

    curl -H "Authorization: Bearer $(cat .triptych/admin.token)" http://127.0.0.1:3010/admin/state

A request without the correct token fails with status 401. To prevent DNS rebinding, the API also rejects a request with status 403
if its \`Host\` is not a loopback name, or if it has an \`Origin\` other than that host.

Request and response bodies are JSON. A request with a body needs \`Content-Type: application/json\`, and the body can have at most
64 KiB. Errors are problem documents, as in the REST API.
`;

export function adminApiPage(gateway: readonly AdminRoute[], store: readonly AdminRoute[]): string {
  const isShared = (route: AdminRoute): boolean =>
    [gateway, store].every((routes) => routes.some((other) => textOf(other) === textOf(route)));
  return [
    INTRODUCTION,
    '## Gateway\n',
    ...gateway.filter((route) => !isShared(route)).map(textOf),
    '## Store node\n',
    ...store.filter((route) => !isShared(route)).map(textOf),
    '## Gateway and store node\n',
    ...gateway.filter(isShared).map(textOf),
  ].join('\n');
}

const textOf = ({ method, path, description }: AdminRoute): string =>
  `### \`${method} /admin/${path.replaceAll(/:(\w+)/g, '{$1}')}\`\n\n${description}\n`;
