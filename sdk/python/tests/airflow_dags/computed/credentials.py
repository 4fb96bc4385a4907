import os
from urllib.parse import urlparse

PASSWORD = urlparse(os.environ["DB_URL"]).password
