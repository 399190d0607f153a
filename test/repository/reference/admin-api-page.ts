/** Renders docs/reference/admin-api.md from the routes of the gateway and the store node. */
import { accessOf, type AdminRoute, templateOf } from '@app/admin-api';

const INTRODUCTION = `# Admin API

<!-- Generated from the admin routes of the gateway and the store node by \`npm run docs\`. Do not edit. -->

Every gateway and store node serves an HTTP API for operators. The [compatibility guarantee](../start/guarantees.md#compatibility-between-releases) covers its routes, and
\`GET /admin/openapi.json\` describes them in OpenAPI. An error has a \`code\`, and often a [reason code](errors.md#reason-codes).

## Access

The API listens on the port in \`TRIPTYCH_PORT_ADMIN\`, which is \`--port\` plus 2 for the store node of a host. There are two ways to
authenticate.

**With an [operator's credential](../operate/operators.md), over TLS.** Any store node accepts it, and forwards calls to the other
processes. The role \`read-only\` can call the GET routes, except where noted. Servers are identified by their keys, which the file
\`context.json\` of a context lists in base64url. curl expects standard base64, and checks the pinned key even with \`--insecure\`:

    cd ~/.config/triptych/contexts/production
    KEY=$(jq -r '.nodes[0].key' context.json | tr _- /+)=
    NODE=$(jq -r '.nodes[0] | "\\(.host):\\(.port)"' context.json)
    curl --cert credential.pem --insecure --pinnedpubkey "sha256//$KEY" "https://$NODE/admin/processes/b1/state"

**With the admin token, over HTTP from the same machine.** In the default local cluster, the store nodes use ports 3010 to 3015, and
the gateways use 3016 to 3018. Send the contents of \`TRIPTYCH_ADMIN_TOKEN_FILE\` as a bearer token:

    curl -H "Authorization: Bearer $(cat .triptych/admin.token)" http://127.0.0.1:3010/admin/state

A request without a valid token or credential fails with status 401. To prevent DNS rebinding, the API rejects an HTTP request with status 403
if its \`Host\` is not a loopback name or address, or if it has an \`Origin\` other than that host.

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

function textOf(route: AdminRoute): string {
  const note = route.method === 'GET' && accessOf(route) === 'write' ? ' Requires the role `admin`.' : '';
  return `### \`${route.method} ${templateOf(route)}\`\n\n${route.description}${note}\n`;
}
