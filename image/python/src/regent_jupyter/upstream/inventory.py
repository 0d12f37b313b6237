"""
Every upstream name that Regent relies on and whose removal would not fail an import. `@override` methods and `@default` traits need no
entry. tests/upstream/test_inventory.py fails if the source has a private name, an assignment or a monkeypatch that is not listed here.
"""

from typing import NamedTuple


class Use(NamedTuple):
    # A module of regent_jupyter, or the name of one of the files that test/scripts/exempt.txt lists.
    user: str
    # In the syntax of pkgutil.resolve_name.
    owner: str
    # Separated by spaces.
    names: str


_SERVER = "jupyter_server.serverapp:ServerApp"
_CONTENTS = "jupyter_server.services.contents.filemanager:AsyncFileContentsManager"
_KERNEL = "jupyter_server.services.kernels.kernelmanager:ServerKernelManager"
_KERNELS = "jupyter_server.services.kernels.kernelmanager:AsyncMappingKernelManager"
_CONNECTION = "jupyter_server.services.kernels.connection.channels:ZMQChannelsWebsocketConnection"
_TERMINALS = "jupyter_server_terminals.terminalmanager:TerminalManager"
_TERMINAL_SOCKET = "jupyter_server_terminals.handlers:TermSocket"
_SHELL = "IPython.core.interactiveshell"

PRIVATE = (
    Use("container.kernel_threads", "sys", "_current_frames"),
    Use("dashboards.handler", "tornado.web:RequestHandler", "_finished _new_cookie"),
    Use("jobs.background", "asyncio:Task", "_log_traceback"),
    Use("jobs.background", "concurrent.futures:Future", "_exception"),
    Use("jobs.background", "multiprocessing.pool:ApplyResult", "_error_callback _set"),
    Use("jobs.background", "sys", "_current_frames _getframe"),
    Use("jobs.background", "threading:Thread", "_args"),
    Use("kernels.server.kernels", "jupyter_client.ioloop.restarter:AsyncIOLoopKernelRestarter", "_pcallback _restarting"),
    Use("kernels.server.kernels", _KERNEL, "_attempted_start _control_socket _launch_args _restarter"),
    Use("kernels.server.kernels", _KERNELS, "_handle_kernel_died _kernel_connections _kernels"),
    Use("kernels.server.terminals", _TERMINALS, "_next_available_name"),
    Use("kernels.server.terminals", _TERMINAL_SOCKET, "_update_activity"),
    Use("packages.bytecode", "_imp", "source_hash"),
    Use("packages.explain", "pip._internal.configuration:Configuration", "_dictionary"),
    Use("packages.explain", "pip._internal.models.index:PyPI", "simple_url"),
    Use("packages.hook", "sys", "_getframe"),
    Use("packages.hook", "site", "addpackage"),
    Use("packages.lab", "jupyterlab_server.settings_utils", "_get_overrides _get_schema _override"),
    Use("packages.lab", "jupyterlab_server.translation_utils:TranslationBundle", "_domain _translator"),
    Use("packages.lab_page", "jupyter_server.base.handlers:FileFindHandler", "_static_paths"),
    Use("server.culling", _KERNELS, "_initialized_culler"),
    Use("server.status", "jupyter_server.base.handlers:APIHandler", "_track_activity"),
    Use("jobs.handlers", "jupyter_server.base.handlers:APIHandler", "_track_activity"),
    Use("regent_pip.py", "pip._internal.configuration:Configuration", "_dictionary load"),
    Use("regent_pip.py", "pip._internal.models.index:PyPI", "simple_url"),
    Use("regent_standby.py", _SERVER, "_http_server"),
)

# The targets of patch.replace.
PATCHED = (
    Use("data.routing", _CONTENTS, "copy delete dir_exists file_exists get is_hidden new_untitled rename save"),
    Use("data.routing", _CONTENTS, "create_checkpoint delete_checkpoint list_checkpoints restore_checkpoint"),
    Use("kernels.ipython_paths", _SHELL, "get_home_dir get_ipython_dir"),
    Use("kernels.server.relay", "tornado.iostream:IOStream", "read_from_fd write_to_fd"),
    Use("kernels.server.relay", "tornado.websocket:WebSocketProtocol13", "_waiting"),
    Use("kernels.server.relay", "tornado.websocket:WebSocketHandler", "on_pong"),
    Use("logins.setup", "jupyter_server.base.handlers:AuthenticatedHandler", "token"),
    Use("packages.jupyter", "jupyter_core.paths", "prefer_environment_over_user"),
    Use("packages.lab", "jupyterlab_server.settings_utils:SchemaHandler", "initialize"),
    Use("packages.lab", "jupyterlab_server.translation_utils", "_get_installed_language_pack_locales _get_installed_package_locales"),
    Use("packages.lab", "jupyterlab_server.translation_utils:TranslationBundle", "update_locale"),
    Use("packages.lab_page", "jupyterlab_server.config", "get_static_page_config"),
    Use("server.lab_state", "jupyterlab_server.handlers", "WorkspacesManager"),
    Use("server.lab_state", "jupyterlab_server.settings_handler", "save_settings"),
    Use("regent_history.py", "IPython.core.history:HistorySavingThread", "join save_flag"),
)

# The image lacks these libraries, so the build cannot check them. With an unknown version, the adapter is skipped with a message.
PATCHED_IF_INSTALLED = (
    Use("dashboards.dask", "distributed.deploy.ssh", "SSHCluster"),
    Use("server.compat", "nbdime.gitfiles", "pushd"),
    Use("server.compat.jupytext", "jupytext:AsyncTextFileContentsManager", "get"),
    Use("ssh.libraries", "asyncssh.connection", "connect"),
    Use("ssh.libraries", "paramiko.client:SSHClient", "connect"),
)

# Public attributes and settings that Regent assigns or extends. After a rename, the assignment would succeed and have no effect.
ASSIGNED = (
    Use("data.terminals", "tornado.routing:Rule", "target"),
    Use("jobs.background", "asyncio:BaseEventLoop", "create_task"),
    Use("jobs.background", "concurrent.futures:Executor", "map"),
    Use("jobs.background", "concurrent.futures:Future", "exception result set_exception"),
    Use("jobs.background", "ipykernel.zmqshell", "system"),
    Use("jobs.background", "multiprocessing.pool:ApplyResult", "get successful"),
    Use("jobs.background", "multiprocessing.process:BaseProcess", "start"),
    Use("jobs.background", "subprocess:Popen", "send_signal"),
    Use("jobs.background", "threading", "excepthook"),
    Use("jobs.client", "nbclient:NotebookClient", "clear_before_next_output"),
    Use("jobs.runner", "nbclient:NotebookClient", "on_cell_start"),
    Use("kernels.server.connection", _CONNECTION, "channels"),
    Use("kernels.server.connection", "jupyter_client.session:Session", "key"),
    Use("kernels.server.kernels", _KERNEL, "execution_state kernel_id last_activity provisioner"),
    Use("kernels.server.kernels", _KERNELS, "last_kernel_activity"),
    Use("kernels.server.provisioner", "jupyter_client.provisioning:KernelProvisionerBase", "kernel_spec"),
    Use("kernels.server.setup", _SERVER, "kernel_manager_class kernel_websocket_connection_class session_manager_class"),
    Use("kernels.server.setup", "jupyter_server_terminals.app:TerminalsExtensionApp", "terminal_manager_class"),
    Use("kernels.server.setup", "jinja2:Environment", "loader"),
    Use("kernels.server.terminals", _TERMINALS, "terminals"),
    Use("kernels.server.terminals", _TERMINAL_SOCKET, "term_name"),
    Use("kernels.spare", "tempfile", "tempdir"),
    Use("logins.setup", _SERVER, "authorizer_class identity_provider_class"),
    Use("packages.import_hooks", "importlib.machinery:SourceFileLoader", "exec_module"),
    Use("packages.jupyter", "jupyter_core.paths", "ENV_CONFIG_PATH ENV_JUPYTER_PATH SYSTEM_CONFIG_PATH SYSTEM_JUPYTER_PATH envset"),
    Use("packages.lab", "jupyterlab_server.settings_utils:SchemaHandler", "overrides"),
    Use("packages.lab_page", "jupyterlab_server:LabServerApp", "labextensions_path"),
    Use("server.extensions", _SERVER, "contents_manager"),
    Use("server.extensions", "jupyter_server.services.sessions.sessionmanager:SessionManager", "contents_manager"),
    Use("server.login", "jupyter_server.auth.identity:IdentityProvider", "token"),
    Use("ipython_config.py", "IPython.core.history:HistoryManager", "hist_file"),
    Use("ipython_config.py", "IPython.core.shellapp:InteractiveShellApp", "extensions extra_extensions"),
    Use("jupyter_config.py", _SERVER, "contents_manager_class terminado_settings"),
    Use("jupyter_config.py", _CONTENTS, "always_delete_dir delete_to_trash"),
    Use("jupyter_config.py", "nbformat.sign:NotebookNotary", "secret store_factory"),
    Use("regent.py", "ipykernel.kernelbase:Kernel", "getpass"),
    Use("regent_etcd.py", "http.client:HTTPConnection", "sock"),
    Use("regent_standby.py", "jupyterlab.labapp:LabApp", "serverapp_class"),
)

# Overrides that cannot have a decorator.
OVERRIDDEN = (
    Use("dashboards.handler", "tornado.web:RequestHandler", "delete get head options patch post put"),
    Use("regent_etcd.py", "http.client:HTTPConnection", "connect"),
    Use("regent_signatures.py", "nbformat.sign:SignatureStore", "check_signature remove_signature store_signature"),
    Use("regent_standby.py", "logging:LogRecord", "getMessage"),
    Use("regent_standby.py", _SERVER, "init_httpserver init_server_extensions stop"),
)

# The owner is a function that must use these names, in this order. A patch or an override is useless once upstream stops calling it.
CALLED = (
    Use("contents.manager", f"{_CONTENTS}._read_file", "open"),
    Use("contents.manager", f"{_CONTENTS}.save", "_save_file"),
    Use("contents.manager", f"{_CONTENTS}._save_notebook", "atomic_writing"),
    Use("kernels.spare_app", "IPython.core.application:BaseIPythonApplication.initialize", "load_config_file"),
    Use("logins.viewers", "jupyter_server.services.contents.handlers:ContentsHandler.get", "_finish_model"),
    Use("outputs.writes", f"{_CONTENTS}.save", "_save_notebook"),
    Use("packages.hook", "importlib._bootstrap:_find_and_load_unlocked", "_load_unlocked"),
    Use("packages.lab_page", "jupyterlab_server.config:get_page_config", "get_static_page_config get_federated_extensions"),
    Use("server.extensions", f"{_SERVER}.start", "start_ioloop"),
    Use("server.lab_state", "jupyterlab_server.handlers:add_handlers", "WorkspacesManager"),
    Use("server.lab_state", "jupyterlab_server.settings_handler:SettingsHandler.put", "save_settings"),
    Use("regent_standby.py", f"{_SERVER}.initialize", "init_server_extensions init_configurables load_server_extensions init_httpserver"),
)

# regent_history.py reads these when a cell has run.
HISTORY = (
    Use("regent_history.py", f"{_SHELL}:ExecutionInfo", "raw_cell silent store_history"),
    Use("regent_history.py", f"{_SHELL}:ExecutionResult", "execution_count info"),
)

REQUIRED = (*PRIVATE, *PATCHED, *ASSIGNED, *OVERRIDDEN, *HISTORY)
