// The login screen. It offers the ways that the server has, and the first of them is the main button.

import { type FormEvent, useCallback, useEffect, useRef, useState } from "react";
import { Button, Door, Loaded, Name, Problem, Select, Sentence, Stack, Text, TextField, useApi } from "../../parts";
import { finishArrival, goToProvider, logIn, nextCluster } from "./arrival";
import styles from "./login.module.css";

/** The answer of `GET /api/login`. */
interface Offer {
  hasKey: boolean;
  /** The clusters, if passwords are accepted. */
  passwordClusters: string[] | null;
  hasCertificates: boolean;
  /** The subject of the certificate that the browser has sent. */
  subject: string | null;
  /** The host of the identity provider. */
  provider: string | null;
}

type Way = "arrival" | "provider" | "certificate" | "password";

interface Attempt {
  busy?: Way;
  run: (way: Way, attempt: Promise<void> | undefined) => void;
}

export default function Login() {
  const offer = useApi<Offer>("/api/login");
  const [{ busy, error }, setState] = useState<{ busy?: Way; error?: unknown }>({});
  // A login that succeeds loads another page, so it stays busy.
  const run = useCallback<Attempt["run"]>((way, attempt) => {
    if (attempt) setState({ busy: way });
    attempt?.catch((error) => setState({ error }));
  }, []);
  useEffect(() => {
    const arrive = () => run("arrival", finishArrival());
    // Back restores this page as it was when it left for the identity provider.
    const restore = (event: PageTransitionEvent) => event.persisted && setState({});
    arrive();
    addEventListener("hashchange", arrive);
    addEventListener("pageshow", restore);
    return () => {
      removeEventListener("hashchange", arrive);
      removeEventListener("pageshow", restore);
    };
  }, [run]);
  if (busy === "arrival") return <Door title="Logging in">{null}</Door>;
  return (
    <Door title="Log in">
      <Loaded query={offer}>
        {(offer) => (
          <Stack gap={24}>
            <Opening {...offer} />
            {error !== undefined && <Problem error={error} />}
            <Ways offer={offer} busy={busy} run={run} />
          </Stack>
        )}
      </Loaded>
    </Door>
  );
}

function Opening({ hasKey, passwordClusters, hasCertificates, provider }: Offer) {
  if (hasKey) {
    const detail = "`ottla console` has printed a link with a key. The key keeps the other users of this machine out.";
    return <Sentence detail={detail}>Open the link from your terminal.</Sentence>;
  }
  if (!passwordClusters && !hasCertificates && !provider) return <Sentence>This console needs no login.</Sentence>;
  if (passwordClusters?.length === 0 && !hasCertificates && !provider) {
    const detail = "The brokers check your password. Apply a `Kafka` resource, and load this page again.";
    return <Sentence detail={detail}>There is no cluster yet.</Sentence>;
  }
  return <Sentence detail="Your own Kafka permissions apply here.">Log in.</Sentence>;
}

function Ways({ offer, busy, run }: { offer: Offer } & Attempt) {
  const { hasKey, passwordClusters, hasCertificates, subject, provider } = offer;
  const hasButtons = provider !== null || subject !== null;
  if (!passwordClusters && !hasCertificates && !provider)
    return hasKey ? null : <Button to="/">Open the console</Button>;
  const button = (way: Way, means: string, attempt: () => Promise<void>, note: string, name: string) => {
    const isMain = way === "certificate" || subject === null;
    const start = () => run(way, attempt());
    return (
      <div className={styles.way}>
        <Button kind={isMain ? "primary" : undefined} autoFocus={isMain} busy={busy === way} onClick={start}>
          Log in with {means}
        </Button>
        <Text soft small>
          {note} <Name>{name}</Name>.
        </Text>
      </div>
    );
  };
  return (
    <>
      {subject !== null && button("certificate", "your certificate", () => logIn("mtls"), "It is issued to", subject)}
      {provider !== null && button("provider", "single sign-on", goToProvider, "You continue at", provider)}
      {passwordClusters !== null && 0 < passwordClusters.length && (
        <>
          {hasButtons && <p className={styles.or}>or</p>}
          <PasswordForm clusters={passwordClusters} isMain={!hasButtons} busy={busy} run={run} />
        </>
      )}
      {hasCertificates && subject === null && (
        <Text soft small>
          Your browser has sent no certificate. To log in with one, install it and restart the browser.
        </Text>
      )}
    </>
  );
}

function PasswordForm({ clusters, isMain, busy, run }: { clusters: string[]; isMain: boolean } & Attempt) {
  const [cluster, setCluster] = useState(nextCluster(clusters) ?? clusters[0] ?? "");
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const passwordField = useRef<HTMLInputElement>(null);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    if (busy) return;
    const attempt = logIn("password", { cluster, user: user.trim(), password }, cluster);
    attempt.catch(() => passwordField.current?.select());
    run("password", attempt);
  };
  return (
    <form onSubmit={submit}>
      <Stack>
        {1 < clusters.length && <Select label="Cluster" options={clusters} value={cluster} onChange={setCluster} />}
        <TextField
          label="User"
          name="username"
          autoComplete="username"
          required
          autoFocus={isMain}
          value={user}
          onChange={setUser}
        />
        <TextField
          label="Password"
          name="password"
          type="password"
          autoComplete="current-password"
          required
          ref={passwordField}
          value={password}
          onChange={setPassword}
        />
        <div className={styles.way}>
          <Button type="submit" kind={isMain ? "primary" : undefined} busy={busy === "password"}>
            {clusters.length === 1 ? `Log in to ${cluster}` : "Log in with password"}
          </Button>
        </div>
      </Stack>
    </form>
  );
}
