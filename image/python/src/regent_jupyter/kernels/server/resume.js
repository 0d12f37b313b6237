// Makes the WebSockets of kernels and terminals survive a failover, unnoticed by JupyterLab. The server's side is relay.py.
(() => {
  const NativeSocket = globalThis.WebSocket;
  const restartCode = 1012;
  const finalCode = 4000;
  const slowestRetryMs = 1000;
  /** How long a closed socket keeps trying to deliver its inputs. */
  const lingerMs = 60_000;

  /** The REST address of the kernel or terminal behind a WebSocket of this server, or null. */
  function resourceOf(address) {
    const url = new URL(address, globalThis.location.href);
    const path = url.pathname
      .replace(/(\/api\/kernels\/[^/]+)\/channels$/, '$1')
      .replace(/\/terminals\/websocket\/(\w+)$/, '/api/terminals/$1');
    return url.host === globalThis.location.host && path !== url.pathname ? path + url.search : null;
  }

  class ResumingSocket extends EventTarget {
    readyState = NativeSocket.CONNECTING;
    protocol = '';
    extensions = '';
    bufferedAmount = 0;
    #binaryType = 'blob';
    #id = globalThis.crypto.getRandomValues(new Uint32Array(4)).join('-');
    #protocols;
    #socket;
    #isAttached = false;
    #failures = 0;
    #stream = null;
    #position = 0;
    /** The position of the next message. It counts only once that message has arrived. */
    #announced = 0;
    /** Inputs that the supervisor has not confirmed. It has `#confirmed` earlier ones. */
    #outbox = [];
    #confirmed = 0;
    /** The arguments and the time of the call of `close`. */
    #closing = null;

    constructor(url, protocols) {
      super();
      this.url = String(url);
      this.#protocols = protocols;
      for (const type of ['open', 'message', 'error', 'close']) this.addEventListener(type, (event) => this[`on${type}`]?.(event));
      this.#connect();
    }

    get binaryType() {
      return this.#binaryType;
    }

    set binaryType(type) {
      this.#binaryType = this.#socket.binaryType = type;
    }

    send(data) {
      if (this.readyState > NativeSocket.OPEN) return;
      this.#outbox.push(data);
      if (this.#isAttached) this.#socket.send(data);
    }

    close(code, reason) {
      if (this.readyState > NativeSocket.OPEN) return;
      this.readyState = NativeSocket.CLOSING;
      this.#closing = { code, reason, atMs: performance.now() };
      if (!this.#isAttached && this.#outbox.length > 0) return;
      if (this.#socket.readyState === NativeSocket.CLOSED) setTimeout(() => this.#end({ code, reason }));
      else this.#socket.close(code, reason);
    }

    get #needsConnection() {
      if (this.readyState !== NativeSocket.CLOSING) return this.readyState === NativeSocket.OPEN;
      return this.#outbox.length > 0 && performance.now() < this.#closing.atMs + lingerMs;
    }

    #connect() {
      const url = new URL(this.url, globalThis.location.href);
      url.searchParams.set('regent_resume', this.#stream === null ? this.#id : [this.#id, this.#stream, this.#position].join('.'));
      // The page's plugin `regent:widgets` handles these updates.
      url.searchParams.set('regent_widget_text', '1');
      const socket = (this.#socket = new NativeSocket(url, this.#protocols));
      socket.binaryType = this.#binaryType;
      socket.addEventListener('open', () => {
        if (this.readyState !== NativeSocket.CONNECTING) return;
        this.readyState = NativeSocket.OPEN;
        this.protocol = socket.protocol;
        this.dispatchEvent(new Event('open'));
      });
      socket.addEventListener('message', ({ data }) => this.#onMessage(data));
      socket.addEventListener('close', (event) => void this.#onClose(event));
    }

    #onMessage(data) {
      if (typeof data !== 'string' || !data.startsWith('#')) {
        this.#position = this.#announced;
        if (this.readyState === NativeSocket.OPEN) this.dispatchEvent(new MessageEvent('message', { data }));
        return;
      }
      const { stream, position, received } = JSON.parse(data.slice(1));
      this.#announced = position;
      this.#confirmed += this.#outbox.splice(0, received - this.#confirmed).length;
      if (stream === undefined) return;
      this.#stream = stream;
      this.#position = position;
      this.#isAttached = true;
      // A supervisor that has forgotten this page counts from zero again.
      this.#confirmed = received;
      if (!this.#closing) this.#failures = 0;
      for (const input of this.#outbox) this.#socket.send(input);
      if (this.#closing) this.#socket.close(this.#closing.code, this.#closing.reason);
    }

    async #onClose(event) {
      // A clean close proves only that Jupyter has read the inputs. The next connection reports which of them the supervisor has.
      this.#isAttached = false;
      const isRetrying = this.#failures > 0;
      if (!this.#needsConnection || event.code === finalCode || (isRetrying && (await this.#isRefused()))) {
        this.#end(event);
        return;
      }
      const delayMs = isRetrying ? Math.min(25 * 2 ** this.#failures, slowestRetryMs) : 0;
      this.#failures += 1;
      setTimeout(() => (this.#needsConnection ? this.#connect() : this.#end(event)), delayMs);
    }

    /** A browser hides why a WebSocket was refused. */
    async #isRefused() {
      const response = await fetch(resourceOf(this.url), { cache: 'no-store' }).catch(() => null);
      return [401, 403, 404].includes(response?.status);
    }

    #end({ code, reason, wasClean }) {
      if (this.readyState === NativeSocket.CLOSED) return;
      this.readyState = NativeSocket.CLOSED;
      this.dispatchEvent(new globalThis.CloseEvent('close', { code, reason, wasClean: wasClean && this.#outbox.length === 0 }));
    }
  }
  for (const name of ['CONNECTING', 'OPEN', 'CLOSING', 'CLOSED']) ResumingSocket.prototype[name] = NativeSocket[name];

  globalThis.WebSocket = new Proxy(NativeSocket, {
    construct: (target, args, newTarget) =>
      resourceOf(args[0]) === null ? Reflect.construct(target, args, newTarget) : new ResumingSocket(args[0], args[1]),
  });
})();
