// An OpenID Connect provider that logs `user` in without a question. It checks the client's secret, PKCE and the redirect.

import { createHash, generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { freePort } from "./programs";

const CLIENT = { id: "console", secret: "client-canary-77b0" };
const newKey = () => generateKeyPairSync("ec", { namedCurve: "P-256" });

export class Provider {
  /** The issuer. Its host differs from the console's, so the browser returns from another site. */
  url = "";
  user = "carol";
  /** Replaces claims of the next ID tokens. */
  claims: object = {};
  /** Signs the next ID tokens with a key that is not published. */
  isForging = false;
  /** The lifetime of access tokens that it announces, in seconds. */
  lifetime = 3600;
  /** The refresh tokens that are valid, and how many were used. */
  readonly refreshTokens = new Set<string>();
  refreshes = 0;
  /** All codes, tokens and secrets, which no log may contain. */
  readonly secrets = [CLIENT.secret];
  private readonly key = newKey();
  private readonly codes = new Map<string, URLSearchParams>();
  private readonly server = createServer(async (request, response) => {
    const [status, answer] = await this.answer(request);
    if (typeof answer === "string") response.writeHead(status, { location: answer }).end();
    else response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(answer));
  });

  static async start(): Promise<Provider> {
    const [provider, port] = [new Provider(), await freePort()];
    provider.url = `http://localhost:${port}`;
    await once(provider.server.listen(port, "127.0.0.1"), "listening");
    return provider;
  }

  /** The console's settings for this provider. */
  get properties(): Record<string, string> {
    return {
      "login.oidc.issuer": this.url,
      "login.oidc.client.id": CLIENT.id,
      "login.oidc.client.secret": CLIENT.secret,
    };
  }

  async stop() {
    this.server.closeAllConnections();
    await once(this.server.close(), "close");
  }

  private async answer(request: IncomingMessage): Promise<[number, object | string]> {
    const { pathname, searchParams } = new URL(request.url ?? "", this.url);
    if (pathname === "/.well-known/openid-configuration") {
      const { url } = this;
      return [
        200,
        {
          issuer: url,
          authorization_endpoint: `${url}/authorize`,
          token_endpoint: `${url}/token`,
          jwks_uri: `${url}/keys`,
        },
      ];
    }
    if (pathname === "/keys")
      return [200, { keys: [{ ...this.key.publicKey.export({ format: "jwk" }), kid: "first" }] }];
    if (pathname === "/authorize") {
      const code = this.secret(randomUUID());
      this.codes.set(code, searchParams);
      return [
        302,
        `${searchParams.get("redirect_uri")}?${new URLSearchParams({ code, state: searchParams.get("state") ?? "" })}`,
      ];
    }
    if (request.headers.authorization !== `Basic ${btoa(`${CLIENT.id}:${CLIENT.secret}`)}`)
      return [401, { error: "invalid_client" }];
    const tokens = this.grant(Object.fromEntries(new URLSearchParams(await text(request))));
    return tokens ? [200, tokens] : [400, { error: "invalid_grant" }];
  }

  private grant({
    grant_type,
    code = "",
    code_verifier = "",
    redirect_uri,
    refresh_token = "",
  }: Record<string, string>) {
    const asked = this.codes.get(code);
    this.codes.delete(code);
    if (grant_type === "refresh_token") {
      if (!this.refreshTokens.delete(refresh_token)) return undefined;
      this.refreshes++;
    } else {
      const challenge = createHash("sha256").update(code_verifier).digest("base64url");
      if (asked?.get("code_challenge") !== challenge || asked.get("redirect_uri") !== redirect_uri) return undefined;
    }
    const next = this.secret(randomUUID());
    this.refreshTokens.add(next);
    return {
      id_token: this.sign(
        { aud: CLIENT.id, nonce: asked?.get("nonce"), ...this.claims },
        this.isForging ? newKey() : this.key,
      ),
      access_token: this.sign({ aud: "kafka" }, this.key),
      expires_in: this.lifetime,
      refresh_token: next,
    };
  }

  private sign(claims: object, { privateKey }: ReturnType<typeof newKey>): string {
    const iat = Math.floor(Date.now() / 1000);
    const parts = [
      { alg: "ES256", kid: "first" },
      { iss: this.url, sub: this.user, iat, exp: iat + 3600, ...claims },
    ];
    const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
    const signature = sign("sha256", Buffer.from(signed), { key: privateKey, dsaEncoding: "ieee-p1363" });
    return `${signed}.${this.secret(signature.toString("base64url"))}`;
  }

  private secret(value: string): string {
    this.secrets.push(value);
    return value;
  }
}
