// An OpenID Connect provider on loopback, with the device flow and rotating refresh tokens: node oidc-provider.mjs PORT
// A test controls it by posting JSON to /test/ACTION.

import { generateKeyPairSync, randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import Provider from "oidc-provider";
import MemoryAdapter from "oidc-provider/lib/adapters/memory_adapter.js";

const port = Number(process.argv[2]);
const issuer = `http://127.0.0.1:${port}`;
// A node accepts a token for 30 seconds after its expiry. Tokens expire this much earlier, so that tests need not wait.
const EARLY_SECONDS = 28;

const state = { seconds: 600, silent: false, refreshes: 0, revocations: 0 };
const accounts = new Map();
// The adapters outlive a provider, so that logins survive a rotation of the signing key.
const adapters = new Map();
let provider, respond;

function adapter(model) {
  if (!adapters.has(model)) adapters.set(model, new MemoryAdapter(model));
  return adapters.get(model);
}

function rotate() {
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
  const client = { response_types: [], redirect_uris: [] };
  provider = new Provider(issuer, {
    adapter,
    jwks: { keys: [{ ...key, kid: randomUUID() }] },
    clients: [
      {
        ...client,
        client_id: "chronikctl",
        token_endpoint_auth_method: "none",
        grant_types: ["urn:ietf:params:oauth:grant-type:device_code", "refresh_token"],
      },
      { ...client, client_id: "ci", client_secret: "secret", grant_types: ["client_credentials"] },
    ],
    features: {
      devInteractions: { enabled: false },
      deviceFlow: { enabled: true },
      clientCredentials: { enabled: true },
      revocation: { enabled: true },
      resourceIndicators: {
        getResourceServerInfo: (_, resource) => ({
          scope: "",
          audience: resource.replace("urn:", ""),
          accessTokenFormat: "jwt",
        }),
      },
    },
    ttl: { AccessToken: () => state.seconds, ClientCredentials: () => state.seconds },
    rotateRefreshToken: true,
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub }) }),
    extraTokenClaims: (_, token) => accounts.get(token.accountId),
    formats: { customizers: { jwt: (_, __, jwt) => void (jwt.payload.exp -= EARLY_SECONDS) } },
  });
  provider.on("grant.success", (context) => (state.refreshes += context.oidc.params.grant_type === "refresh_token"));
  provider.on("grant.revoked", () => (state.revocations += 1));
  provider.on("server_error", (_, error) => console.error(error));
  respond = provider.callback();
}

// Does what the provider's pages do when a person enters the code, and consents or declines.
async function decide({ code, sub, claims }) {
  const request = await provider.DeviceCode.findByUserCode(code.replace("-", ""));
  if (claims) {
    accounts.set(sub, claims);
    const { scope, resource } = request.params;
    const grant = new provider.Grant({ accountId: sub, clientId: request.clientId });
    grant.addOIDCScope(scope);
    Object.assign(request, { accountId: sub, grantId: await grant.save(), scope, resource });
  } else {
    Object.assign(request, { error: "access_denied", errorDescription: "declined" });
  }
  await request.save();
}

const actions = { rotate, decide, set: (changes) => Object.assign(state, changes) };

rotate();
createServer(async (request, response) => {
  if (request.url.startsWith("/test/")) {
    await actions[request.url.slice("/test/".length)](await json(request));
    response.end(JSON.stringify(state));
  } else if (!state.silent) {
    respond(request, response);
  }
}).listen(port, "127.0.0.1");
