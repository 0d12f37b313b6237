from regent_jupyter.server.login import bind_cookies_to_token, reload_token
