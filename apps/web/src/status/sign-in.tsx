/** The forms for signing in to a service as one of its clients, and for entering the operator token. */

import type { ComponentChildren } from "preact";
import { useContext, useState } from "preact/hooks";

import { type Login, type RequestHeaders, SignedIn, useHeaders } from "./credentials.ts";
import { type Answer, post, type Refusal } from "./requests.ts";
import { isEtcd } from "./summary.ts";

interface AccessProps {
  readonly group: string;
  /** Why the node refused the latest request, if it did. */
  readonly refusal: Refusal | undefined;
}

/** Shows every credential that the page holds, on every tab, with the one button that forgets them all. */
export function SignOut({ onSignOut }: { readonly onSignOut: () => void }): ComponentChildren {
  const [{ logins, operatorToken }] = useContext(SignedIn);
  const labels = Object.entries(logins).flatMap(([group, login]) => (login ? [`${login.label} (${group})`] : []));
  if (operatorToken !== "") labels.push("with an operator token");
  if (labels.length === 0) return undefined;
  return (
    <p class="control row hint">
      {`Signed in ${labels.join(", ")}`}
      <button type="button" onClick={onSignOut}>
        Sign out
      </button>
    </p>
  );
}

/** Offers to sign in to a replication group. If the node refused a request, shows the form for what is missing. */
export function Access({ group, refusal }: AccessProps): ComponentChildren {
  const [credentials, change] = useContext(SignedIn);
  const [isOpen, setOpen] = useState(false);
  const login = credentials.logins[group];
  const use = (next: Login): void => {
    setOpen(false);
    change({ ...credentials, logins: { ...credentials.logins, [group]: next } });
  };
  const isDenied = refusal?.code === "login" || refusal?.code === "permission";
  // Offer no "Sign in" button for etcd. If authentication is off, there is nothing to sign in to. If it is on, etcd
  // refuses the page's request, and that opens the sign-in form anyway.
  const isOffered = login === undefined && !isDenied && !isEtcd(group);
  const isAsked = login === undefined && refusal?.code === "login" && isEtcd(group);
  return (
    <>
      {isOffered && (
        <p class="control row hint">
          <button type="button" onClick={() => setOpen(!isOpen)}>
            {isOpen ? "Cancel" : "Sign in"}
          </button>
        </p>
      )}
      {isAsked ? <p>Authentication is enabled. Sign in as a user of {group}.</p> : <Refused refusal={refusal} />}
      {(isOpen || isDenied) && <LoginForm group={group} onLogin={use} />}
    </>
  );
}

export function Refused({ refusal }: Pick<AccessProps, "refusal">): ComponentChildren {
  const [{ operatorToken }] = useContext(SignedIn);
  if (refusal === undefined) return undefined;
  if (refusal.code !== "forbidden") return <p class="bad sentence">{refusal.error}</p>;
  return (
    <>
      <p>
        {operatorToken !== "" && "This token was refused. "}
        Only operators may do this. Use an operator’s certificate, or enter the token. By default, you find it on the
        node’s machine in <code>~/.config/quorate/operator-token</code>.
      </p>
      <OperatorToken />
    </>
  );
}

function OperatorToken(): ComponentChildren {
  const [credentials, change] = useContext(SignedIn);
  const onSubmit = (event: SubmitEvent & { currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    change({ ...credentials, operatorToken: fieldOf(event.currentTarget, "token").trim() });
  };
  return (
    <form class="row" onSubmit={onSubmit}>
      <label class="row">
        Operator token <input name="token" type="password" autocomplete="off" required />
      </label>
      <button>Use token</button>
    </form>
  );
}

interface LoginFormProps {
  readonly group: string;
  readonly onLogin: (login: Login) => void;
}

function LoginForm({ group, onLogin }: LoginFormProps): ComponentChildren {
  const headers = useHeaders(group);
  const [refusal, setRefusal] = useState<Refusal>();
  const onSubmit = async (form: HTMLFormElement): Promise<void> => {
    const answer = await logIn(group, form, headers);
    // The reader may have signed out meanwhile, and `onLogin` would bring the earlier credentials back.
    if (!form.isConnected) return;
    setRefusal(answer.refusal);
    if (answer.refusal === undefined) onLogin(answer.value);
  };
  return (
    <form
      class="row fields"
      onSubmit={(event) => {
        event.preventDefault();
        void onSubmit(event.currentTarget);
      }}
    >
      {group === "zookeeper" && (
        <label>
          Scheme
          <select name="scheme">
            <option>digest</option>
            <option>sasl</option>
          </select>
        </label>
      )}
      {group !== "chubby" && (
        <label>
          User <input name="user" type="text" autocomplete="username" autocapitalize="none" required />
        </label>
      )}
      <label>
        {group === "chubby" ? "Token" : "Password"}
        <input name="secret" type="password" autocomplete="current-password" />
      </label>
      <button class="primary">Sign in</button>
      <span class="bad" role="alert">
        {refusal?.error}
      </span>
    </form>
  );
}

/**
 * Turns the form into a login. etcd exchanges the password for a token, while the other services check the credentials
 * with each request.
 */
async function logIn(group: string, form: HTMLFormElement, headers: RequestHeaders): Promise<Answer<Login>> {
  const [user, secret] = [fieldOf(form, "user"), fieldOf(form, "secret")];
  const label = `as ${user}`;
  if (group === "chubby") return { value: { label: "with a token", authorization: `Bearer ${secret.trim()}` } };
  if (group === "zookeeper") {
    // A header value holds one byte per character, so encode the text as UTF-8 and pass the bytes as characters.
    const bytes = new TextEncoder().encode(`${fieldOf(form, "scheme")} ${user}:${secret}`);
    return { value: { label, authorization: String.fromCharCode(...bytes) } };
  }
  const answer = await post<{ token: string }>(`/views/${group}/login`, { user, password: secret }, headers);
  return answer.refusal ? answer : { value: { label, authorization: answer.value.token } };
}

function fieldOf(form: HTMLFormElement, name: string): string {
  const value = new FormData(form).get(name);
  return typeof value === "string" ? value : "";
}
