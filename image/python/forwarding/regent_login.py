from regent_jupyter.server.login import TrackingServer, bind_cookies_to_token, reload_token
